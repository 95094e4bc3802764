# An image with nothing but the program and what it is linked to, the C library.
#
#   docker build -f deploy/docker/Dockerfile -t arion .
FROM golang:1.26.8-bookworm AS build
RUN apt-get update && apt-get install -y --no-install-recommends \
    libbz2-dev liblua5.4-dev liblz4-dev librocksdb-dev libsnappy-dev libzstd-dev zlib1g-dev
WORKDIR /src
# The modules first: they change less often than the code.
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN make build && mkdir /data

FROM gcr.io/distroless/base-debian12:nonroot
COPY --from=build /src/bin/arion /usr/bin/arion
COPY --from=build --chown=nonroot:nonroot /data /data
VOLUME /data
# Clients speak to 34601 on meta servers and to 34801 on replica servers.
EXPOSE 34601 34801
ENTRYPOINT ["/usr/bin/arion"]
