#!/bin/sh
# Regenerates the Go packages of idl/ from idl/thrift and idl/oxia. The result is committed;
# this script reproduces it byte for byte with the compiler versions below.
set -eu

want="Thrift version 0.17.0, libprotoc 3.21.12"
root=$(cd "$(dirname "$0")/.." && pwd)
module=github.com/arionkv/arion

have="$(thrift --version), $(protoc --version)"
if [ "$have" != "$want" ]; then
	echo "gen: need $want, have $have" >&2
	exit 1
fi

out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT

for file in "$root"/idl/thrift/*.thrift; do
	# The types of dsn.thrift are hand-written in idl/pegasus/base.
	[ "$(basename "$file")" = dsn.thrift ] && continue
	thrift -strict -out "$out" -gen "go:package_prefix=$module/idl/pegasus/,skip_remote" "$file"
done

# The getters that hand-written code names, as GetA|GetB. Who needs another one writes the
# call and runs this script.
getters=$(cd "$root" && git ls-files -co --exclude-standard '*.go' | xargs grep -L 'DO NOT EDIT' |
	xargs grep -ohE '\bGet[A-Z]\w*' | sort -u | paste -sd '|')

for package in rrdb admin arion; do
	# A container's count comes from the peer and must not size an allocation;
	# this compiler trusts it, later ones call PreallocSize.
	sed -i -E \
		-e 's/make\((\[\][^,]+), 0, size\)/make(\1, 0, thrift.PreallocSize(size))/' \
		-e 's/make\((map\[.*), size\)/make(\1, thrift.PreallocSize(size))/' \
		"$out/$package"/*.go
	# An optional field with a default counts as set from the start in C++, so
	# its peers always write it and ours do too. Go would leave the default out.
	sed -i -E 's/^[[:space:]]+return p\.[A-Za-z0-9]+ != [A-Za-z0-9]+_[A-Za-z0-9]+_DEFAULT$/\treturn true/' \
		"$out/$package"/*.go
	# Guards against unused imports; our files use all of theirs, and idl/pegasus/base
	# has no such name.
	rm "$out/$package/GoUnusedProtection__.go" "$out/$package"/*-consts.go
	sed -i '/GoUnusedProtection__/d' "$out/$package"/*.go
	gofmt -w "$out/$package"
	# What nobody calls: comparisons, enums as pointers or columns of a database, other getters.
	sed -i -E \
		-e '/^func \(p \*?[A-Za-z0-9_]+\) (Equals|Scan|Value)\(/,/^}/d' \
		-e '/^func \w+Ptr\(v \w+\) .*}$/d' \
		-e "/^func \(p \*\w+\) ($getters)\(/b" \
		-e '/^func \(p \*\w+\) Get\w+\(/,/^}/d' \
		-e '/^[[:space:]]+"database\/sql\/driver"$/d' \
		"$out/$package"/*.go
	# And the defaults that only those getters named.
	cat "$out/$package"/*.go | grep -oE '\w+_DEFAULT\b' | sort | uniq -u | sed 's|.*|/^var & /d|' >"$out/unused"
	sed -i -f "$out/unused" "$out/$package"/*.go
	gofmt -w "$out/$package"
	to=$root/idl/pegasus/$package
	[ "$package" = arion ] && to=$root/idl/arion
	# Only the generated files are replaced: idl/arion also holds code that is not generated.
	mkdir -p "$to"
	find "$to" -maxdepth 1 -name '*.go' -exec grep -q 'DO NOT EDIT' {} \; -delete
	cp "$out/$package"/*.go "$to"
done

# The plain service is only formatted, so that tests call it as users' generated clients do.
gofmt -w "$out/store"
mkdir -p "$root/idl/thrift/store"
cp "$out/store/store.go" "$root/idl/thrift/store"

# Oxia's protocol.
GOBIN=$out/bin go install google.golang.org/protobuf/cmd/protoc-gen-go@v1.36.12
GOBIN=$out/bin go install google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.5.1
cd "$root/idl/oxia"
PATH=$out/bin:$PATH protoc --go_out=. --go_opt=paths=source_relative \
	--go-grpc_out=. --go-grpc_opt=paths=source_relative oxia.proto
