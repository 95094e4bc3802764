// Package arion is the root of the Arion key-value store. It has no code; programs start with
// [github.com/arionkv/arion/client].
//
// A program that uses these packages keeps working with later releases:
//
//   - [github.com/arionkv/arion/client] reads and writes records. The packages below it are promised too, such as
//     [github.com/arionkv/arion/client/admin], which manages tables and clusters.
//   - [github.com/arionkv/arion/config] loads and checks the settings of servers.
//   - [github.com/arionkv/arion/idl/pegasus/code] has the error codes of the protocol, and
//     [github.com/arionkv/arion/idl/code] is its earlier name.
//   - [github.com/arionkv/arion/idl/thrift/store] is the generated client of the Thrift service.
//   - [github.com/arionkv/arion/test/fakekv] is a cluster in memory for tests, which fails on demand.
//   - [github.com/arionkv/arion/test/onebox] starts real servers for a test.
//
// The promise includes the types of other packages that these expose. All else belongs to the servers and their tools,
// and may change in any release, even where Go allows you to import it.
package arion
