# golangci-lint v2. scripts/lint.sh runs it on code added after the first release.
version: "2"
linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - errcheck
    - errorlint
    - gocritic
    - govet
    - ineffassign
    - misspell
    - nilerr
    - predeclared
    - revive
    - staticcheck
    - unconvert
    - unused
    - usestdlibvars
  settings:
    errcheck:
      # Closing what was only read has no error worth handling.
      exclude-functions:
        - (io.Closer).Close
        - (*os.File).Close
        - (net.Conn).Close
        - (*github.com/arionkv/arion/client.Client).Close
        - (*github.com/arionkv/arion/client.Scanner).Close
        - (*github.com/arionkv/arion/client/admin.Admin).Close
    govet:
      enable: [nilness, unusedwrite]
      # Thrift's protocol has a ReadByte of its own.
      disable: [stdmethods]
    misspell:
      locale: UK
      # The spellings of the command, of the package, and of names such as NO_COLOR, "Apache License" and Unicode's "Normalization Form".
      ignore-rules: [finalize, finalized, catalog, catalogs, license, licenses, normalization, color]
    revive:
      rules:
        - {name: exported}
        - {name: package-comments}
        - {name: context-as-argument}
        - {name: error-naming}
        - {name: error-strings}
  exclusions:
    generated: strict
    rules:
      # Written by the Thrift compiler.
      - {path: "^idl/(rrdb|admin|arion)/", linters: [revive, staticcheck, gocritic, misspell, errorlint, unconvert]}
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
formatters:
  enable: [gofmt]
