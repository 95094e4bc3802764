# scripts/lint.sh wraps long lines with this configuration of golangci-lint.
version: "2"
formatters:
  enable: [golines]
  settings:
    golines: {max-len: 120, tab-len: 1, reformat-tags: false}
