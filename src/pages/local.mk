# src/pages/local.mk - the description of the HTTP API, and Swagger UI and ReDoc to show it.
noinst_LIBRARIES += libpages.a
libpages_a_SOURCES = \
	src/pages/files.h \
	src/pages/pages.c src/pages/pages.h
nodist_libpages_a_SOURCES = page_files.c

pages_files = \
	src/pages/docs.html src/pages/docs.js \
	src/pages/missing.html \
	src/pages/openapi.json \
	src/pages/redoc.html src/pages/redoc.js \
	src/pages/ui.html src/pages/ui.js
# What scripts/pages fetches. An archive of the sources has it, so that a build from one needs no npm.
pages_bundle = \
	src/pages/bundle/licenses.txt \
	src/pages/bundle/packages.txt \
	src/pages/bundle/redoc.js.gz \
	src/pages/bundle/swagger-ui.css.gz \
	src/pages/bundle/swagger-ui.js.gz
EXTRA_DIST += scripts/embed-pages scripts/pages src/pages/packages.txt $(pages_files) $(pages_bundle)
CLEANFILES += page_files.c

# config.status is newer when configure has looked for the bundle again.
page_files.c: scripts/embed-pages $(pages_files) config.status
	$(AM_V_GEN)$(srcdir)/scripts/embed-pages '$(PACKAGE_VERSION)' '$(DOCS_PAGES)' >$@.new && mv $@.new $@
dist-hook:
	@cmp -s $(srcdir)/src/pages/packages.txt $(srcdir)/src/pages/bundle/packages.txt || \
	    { echo 'Swagger UI and ReDoc are not those of packages.txt: run scripts/pages first.' >&2; false; }
$(pages_bundle):
	@echo 'An archive has Swagger UI and ReDoc in it: run scripts/pages first.' >&2; false
