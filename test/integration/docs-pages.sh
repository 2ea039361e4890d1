#!/usr/bin/env bash
# The HTTP port does what /openapi.json says of it, and a browser that reaches nothing else can read and use it at /docs and
# /redoc. With PICTURES=DIR it leaves pictures of the pages there.
# Long: a browser is slow.
source "$(dirname "$0")/../lib/cluster.sh"
web=$(cd "$(dirname "$0")/../web" && pwd)
root=$(cd "$web/../.." && pwd)
export NODE_PATH=$root/build-npm/node_modules
if ! [[ -d $NODE_PATH && -x $(command -v node) && -x $(command -v chromium) ]]; then
    say "this needs chromium, and what test/web/install installs"
    exit 77
fi
SHARDS=2
cluster_init "$@"
cluster_start
url=http://$(http_of n2)

say "the description is valid OpenAPI"
expect 0 curl -sSf "$url/openapi.json" -o "$DIR/openapi.json"
expect 0 "$NODE_PATH/.bin/validate-api" "$DIR/openapi.json"

say "and true"
expect 0 node "$web/api.js" "$url" "$root/src/front/http_routes.c"

say "Swagger UI and ReDoc work in a browser"
expect 0 env TMPDIR="$DIR" node "$web/browser.js" "$(command -v chromium)" "$url" "${PIDS[n3]}" "${PICTURES:-}"

say "without a quorum, too, it answers as described"
node_kill n1
node_kill n3
expect 0 node "$web/api.js" "$url" "$root/src/front/http_routes.c" alone
