// Package arion is the root of the Arion key-value store. It has no code; programs start with
// [github.com/arionkv/arion/client].
//
// These packages are for programs, and the manual describes them:
//
//   - [github.com/arionkv/arion/client] reads and writes records. Below it are typed tables, embedded readers, and
//     [github.com/arionkv/arion/client/admin], which manages tables and clusters.
//   - [github.com/arionkv/arion/auth/cert] loads a client's certificate, and [github.com/arionkv/arion/kv/bins] has the
//     operations on bins.
//   - [github.com/arionkv/arion/idl/pegasus/code] has the error codes of the protocol.
//   - [github.com/arionkv/arion/idl/thrift/store] is the generated client of the Thrift service.
//   - [github.com/arionkv/arion/test/fakekv] is a cluster in memory for tests, which fails on demand.
//   - [github.com/arionkv/arion/test/onebox] starts real servers for a test.
//
// All else belongs to the servers and their tools, and may change in any release, even where Go allows you to import
// it.
package arion
