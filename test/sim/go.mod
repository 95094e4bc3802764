// A module of go.work, which supplies Arion itself. Tidy it with scripts/lint/tidy.sh.
module github.com/arionkv/arion/test/sim

go 1.26.0

require (
	github.com/sirupsen/logrus v1.10.3
	github.com/stretchr/testify v1.12.1
)

require (
	go.yaml.in/yaml/v3 v3.0.6 // indirect
	golang.org/x/sys v0.51.0 // indirect
)
