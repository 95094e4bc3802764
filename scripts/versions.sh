# shellcheck shell=bash disable=SC2034
# The compilers that Arion is tested with. Other scripts read this file with `source`.

go_oldest=1.26.8
go_newest=1.27.5
# The module sums of the oldest Go for Linux, which a system's Go may be too old to check.
go_oldest_sum_amd64='h1:ZOmGe1OnfREDMIdb1Qi4G9JSuDPBLGExZMQ4nis1RXM='
go_oldest_sum_arm64='h1:sYL/O6MqS68ML0kjsQ36WoYIpJqkw60TxizWUYUKQMc='

# go_series prints the first two numbers of the version of the Go on the PATH, such as 1.26.
go_series() { go env GOVERSION | sed -E 's/^[^0-9]*([0-9]+\.[0-9]+).*/\1/'; }
