// Package textfile reads text files in the variety of formats that users and their tools produce. Imports,
// scripts and configuration files are all read through it.
//
// It decompresses gzip and zstd (compress.go), converts the text to UTF-8 (encoding.go), and splits lines
// that end in LF, CRLF or CR (reader.go). It reads ahead no further than necessary, so input from a pipe is
// processed as it arrives.
package textfile
