# What the .deb and the .rpm hold; scripts/package.sh makes both from it.
name: arion
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: database
priority: optional
maintainer: ${MAINTAINER}
description: |
  Replicated key-value store
  Arion stores records on several servers, stays available if one fails, and
  speaks HTTP, Thrift, and the protocols of Apache Pegasus, Aerospike, Oxia, IKV
  and Redis. The package contains the program, two services, which are not
  started automatically, and their settings in /etc/arion.
homepage: https://github.com/arionkv/arion
license: Apache-2.0
contents:
  - src: ${PROGRAM}
    expand: true
    dst: /usr/bin/arion
    file_info: {mode: 0755}
  - src: deploy/systemd/arion-meta.service
    dst: /usr/lib/systemd/system/arion-meta.service
  - src: deploy/systemd/arion-replica.service
    dst: /usr/lib/systemd/system/arion-replica.service
  - src: deploy/package/ports.conf
    dst: /usr/lib/sysctl.d/10-arion.conf
  - src: deploy/package/meta.toml
    dst: /etc/arion/meta.toml
    type: config|noreplace
  - src: deploy/package/replica.toml
    dst: /etc/arion/replica.toml
    type: config|noreplace
  - src: config/samples/arion.toml
    dst: /usr/share/doc/arion/arion.toml
  - src: docs
    dst: /usr/share/doc/arion/docs
    type: tree
  - src: README.md
    dst: /usr/share/doc/arion/README.md
  - src: CHANGELOG.md
    dst: /usr/share/doc/arion/CHANGELOG.md
  - src: SECURITY.md
    dst: /usr/share/doc/arion/SECURITY.md
  - src: idl/thrift/store.thrift
    dst: /usr/share/doc/arion/idl/thrift/store.thrift
  - src: bin/manual/*.1.gz
    dst: /usr/share/man/man1/
  - src: LICENSE
    dst: /usr/share/doc/arion/copyright
  - src: ${OUT}/THIRD-PARTY-NOTICES.txt
    expand: true
    dst: /usr/share/doc/arion/THIRD-PARTY-NOTICES.txt
  - src: deploy/prometheus/alerts.yml
    dst: /usr/share/arion/prometheus/alerts.yml
  - src: deploy/grafana/arion.json
    dst: /usr/share/arion/grafana/arion.json
scripts:
  postinstall: deploy/package/after-install.sh
  preremove: deploy/package/before-remove.sh
  postremove: deploy/package/after-remove.sh
overrides:
  deb:
    depends: [passwd]
  rpm:
    depends: [shadow-utils]
