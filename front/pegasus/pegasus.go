// Package pegasus translates between the protocol of Apache Pegasus (idl/pegasus/rrdb) and
// the language of the store (kv): a request becomes an operation, an outcome becomes
// a reply. What is odd about the protocol ends here.
package pegasus

// Origin is who answers. Every reply says so.
type Origin struct {
	TableID, PartitionIndex int32
	Server                  string // ip:port
}
