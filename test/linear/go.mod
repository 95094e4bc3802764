// A module of go.work, which supplies Arion itself. Tidy it with scripts/lint/tidy.sh.
module github.com/arionkv/arion/test/linear

go 1.26.0

require (
	github.com/anishathalye/porcupine v1.3.1
	github.com/stretchr/testify v1.12.1
)

require go.yaml.in/yaml/v3 v3.0.6 // indirect
