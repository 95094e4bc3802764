# An image with nothing but the program, its licences, and the authorities by which it knows an S3 server.
#
#   docker build -f deploy/docker/Dockerfile -t arion .
#
# It has the Go, RocksDB and Lua of scripts/versions.sh. With --build-arg ROCKSDB=system it has Debian's RocksDB.
FROM golang:1.26.12-bookworm AS build
# Naming the authorities, glibc and zlib upgrades the copies that the base image has.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates libc6-dev \
    libbz2-dev liblua5.4-dev liblz4-dev librocksdb-dev libsnappy-dev libzstd-dev zlib1g-dev
COPY --from=mambaorg/micromamba:2.3.2 /bin/micromamba /usr/local/bin/
WORKDIR /src
# The modules first: they change less often than the code.
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG ROCKSDB
RUN scripts/build-static.sh && scripts/release/notices.sh bin/static/arion /skeleton/usr/share/doc/arion
# The shell needs /tmp for workbooks and for standard input.
RUN mkdir /data && mkdir -m 1777 /skeleton/tmp

FROM scratch
COPY --from=build /src/bin/static/arion /usr/bin/arion
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build --chown=65532:65532 /data /data
COPY --from=build /skeleton /
USER 65532
ENV PATH=/usr/bin
VOLUME /data
# Clients speak to 34601 on meta servers and to 34801 on replica servers.
EXPOSE 34601 34801
ENTRYPOINT ["/usr/bin/arion"]
# See docs/start/container.md. There is no HEALTHCHECK, because it would also apply to every other command.
CMD ["onebox", "--container"]
