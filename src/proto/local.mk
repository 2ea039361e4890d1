# src/proto/local.mk - requests, commands and their encodings.
noinst_LIBRARIES += libproto.a
libproto_a_CFLAGS = $(SHARED_CFLAGS)
libproto_a_SOURCES = \
	src/proto/command.c src/proto/command.h \
	src/proto/entry.h \
	src/proto/json.c src/proto/json.h \
	src/proto/json_check.c \
	src/proto/json_text.c src/proto/json_text.h \
	src/proto/member_view.c src/proto/member_view.h \
	src/proto/native.c src/proto/native.h \
	src/proto/native_field.c src/proto/native_field.h \
	src/proto/numbering.c src/proto/numbering.h \
	src/proto/pack.c src/proto/pack.h \
	src/proto/request.c src/proto/request.h \
	src/proto/resp.c src/proto/resp.h \
	src/proto/scan_cursor.c src/proto/scan_cursor.h \
	src/proto/shard_view.c src/proto/shard_view.h \
	src/proto/token.c src/proto/token.h \
	src/proto/txn.c src/proto/txn.h \
	src/proto/txn_json.c src/proto/txn_json.h \
	src/proto/value.c src/proto/value.h \
	src/proto/watched.c src/proto/watched.h
