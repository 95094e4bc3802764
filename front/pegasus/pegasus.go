// Package pegasus translates between the protocol of Apache Pegasus (idl/pegasus/rrdb) and
// the language of the store (kv): a request becomes an operation, an outcome becomes
// a reply. What is odd about the protocol ends here.
//
// [Records] registers a handler for each data call (records.go). The handler wraps the RPC in a
// recordRequest (call.go) and enters the gate, which calls back to have the arguments decoded:
// writes by write.go and put.go, reads by get.go and package reads. Decoded keys and values
// alias the request's frame. Rows are encoded while they are read.
//
// What the addressed shard cannot answer is passed on (reroute.go): requests to a former leader
// (forward.go, leave.go), scans whose keys are elsewhere (relay.go, cursor.go), and calls about the
// empty hash key (unhashed.go).
//
// A failure is reported at one of two levels. A refusal by the gate is an error name in the frame
// header, by which clients decide whether to retry or fetch new routes. The outcome of an
// operation, such as "not found", is a status number in the body of a successful frame. A query
// function returns a nil kv.Query to get the status "invalid argument".
package pegasus

import "github.com/arionkv/arion/front/pegasus/reads"

// Origin is who answers. Every reply says so.
type Origin = reads.Origin
