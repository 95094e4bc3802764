// Package live reads the data of running Redis, Oxia and Aerospike servers, so that it can be copied into a table. It
// never writes to those servers. Flags, progress display and cursor files are left to package bulk.
package live
