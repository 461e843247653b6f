# Functions that install a missing tool, or check its version. .ci/run and .ci/release source this file.

install_packages() {
  local apt=(env DEBIAN_FRONTEND=noninteractive apt-get -qq)
  if [ "$(id -u)" -ne 0 ]; then apt=(sudo -n "${apt[@]}"); fi
  "${apt[@]}" update && "${apt[@]}" install --no-install-recommends "$@"
}

# Usage: require_version NAME MINIMUM COMMAND...
# Fails unless COMMAND prints a version of at least MINIMUM. It is for tools that apt has only in
# older versions.
require_version() {
  local name=$1 minimum=$2 version
  shift 2
  version=$("$@" 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)*' | sed -n 1p) || true
  if printf '%s\n' "$minimum" "${version:-0}" | sort --version-sort --check=quiet; then return; fi
  echo "These tests need $name $minimum or later on PATH. Found: ${version:-none}." >&2
  return 1
}

require_java() {
  require_version JDK 25 javac --version && require_version Maven 3.10 mvn --batch-mode --version
}

install_chromium() {
  if command -v "${CHROMIUM:-chromium}" chromium-headless-shell >/dev/null; then return; fi
  install_packages chromium-headless-shell
}

install_curl() {
  if command -v curl >/dev/null; then return; fi
  install_packages curl
}

install_zsh() {
  if command -v zsh >/dev/null; then return; fi
  install_packages zsh
}

install_php_stomp() {
  if php -r 'exit(extension_loaded("stomp") ? 0 : 1);' 2>/dev/null; then return; fi
  install_packages php-cli php-stomp
}

install_postgresql() {
  if compgen -G "/usr/lib/postgresql/*/bin/initdb" >/dev/null || command -v initdb >/dev/null; then return; fi
  install_packages postgresql
}

# Builds AWS's Runtime Interface Emulator and Node.js runtime client into .cache.
install_lambda_runtime() {
  local folder=$PWD/.cache/lambda-runtime
  local emulator=github.com/aws/aws-lambda-runtime-interface-emulator/cmd/aws-lambda-rie
  require_version Go 1.27 go version || return
  hash cmake g++ make xz 2>/dev/null || install_packages cmake g++ make xz-utils || return
  GOBIN=$folder go install "$emulator@v0.0.0-20261030222936-bef5c4ba774d" || return
  if [ -f "$folder/node_modules/aws-lambda-ric/rapid-client.node" ]; then return; fi
  # The client compiles against the headers of this Node.js.
  npm_config_nodedir=$(node --print 'path.resolve(process.execPath, "../..")') \
    npm install --prefix "$folder" --no-audit --no-fund aws-lambda-ric@4.0.2
}
