package transfer

import (
	"bufio"
	"errors"

	"github.com/arionkv/arion/internal/textfile"
)

// Databases have other dump formats that would be misread as text with strange columns. Each of them is
// rejected with instructions for producing a supported format.

var (
	errPostgresDump = errors.New("the file is a pg_dump dump; load it into PostgreSQL, and write each table with " +
		"COPY … TO STDOUT for --format postgres")
	errMySQLDump = errors.New(
		"the file is a mysqldump dump; write each table with SELECT … INTO OUTFILE or mysqldump --tab, for --format mysql")
	errMongoDump = errors.New("the file is a mongodump dump; convert its .bson files with bsondump, or use mongoexport")
	errTar       = errors.New("the file is a tar archive; unpack it, and import the files in it")
)

// otherFormats maps the first bytes of each unsupported format to its error.
var otherFormats = map[string]error{
	"$ion_1_0":                        errIon,
	"--\n-- PostgreSQL database ":     errPostgresDump,
	"--\r\n-- PostgreSQL database ":   errPostgresDump,
	"PGDMP\x01":                       errPostgresDump,
	"PGCOPY\n\xff":                    errors.New("the file is in PostgreSQL's binary COPY format; export it as text, and use --format postgres"),
	"-- MySQL dump ":                  errMySQLDump,
	"-- MariaDB dump ":                errMySQLDump,
	`/*M!999999\- enable the sandbox`: errMySQLDump,
	`/*!999999\- enable the sandbox`:  errMySQLDump,
	"\x6d\xe2\x99\x81":                errMongoDump,
	"*2\r\n$6\r\nSELECT\r\n": errors.New(
		"the file is a Redis append-only file; SAVE or redis-cli --rdb writes a snapshot that can be imported"),
	"SQLite format 3\x00": errors.New(
		"the file is an SQLite database; write each table with sqlite3 -csv -header"),
	"ARROW1\x00\x00": errors.New("the file is in Arrow's format, also called Feather; convert it to Parquet"),
	"Obj\x01":        errors.New("the file is in Avro's format; convert it to Parquet or JSON Lines"),
}

func refuseOtherFormats(in *bufio.Reader, name string) error {
	for start, err := range otherFormats {
		if textfile.HasPrefix(in, start) {
			return err
		}
	}
	// BSON has no signature; it starts with a length
	if textfile.Ending(name) == ".bson" && !textfile.HasPrefix(in, jsonStart) {
		return errMongoDump
	}
	if isTar(in, name) {
		return errTar
	}
	return nil
}

// isTar reports whether the input is a tar archive. It also checks the file name, because an export could
// contain tar's magic bytes at that offset by chance.
func isTar(in *bufio.Reader, name string) bool {
	const offset, magic = 257, "ustar"
	if ending := textfile.Ending(name); ending != ".tar" && ending != ".tgz" {
		return false
	}
	start, err := in.Peek(offset + len(magic))
	return err == nil && string(start[offset:]) == magic
}
