// Package textfile reads text files as people and their programs save them. Imports, scripts and
// settings all come in through it.
//
// It undoes gzip and zstd (compress.go), converts the text to UTF-8 (encoding.go), and finds lines
// that end with LF, CRLF or CR (reader.go). It reads no further ahead than it must, so a pipe can be
// processed as it arrives.
package textfile
