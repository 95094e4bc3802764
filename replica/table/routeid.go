package table

// RouteID returns the table ID currently used in routing replies, which is also the ID that Pegasus tools
// use. It differs from ID once the table has been swapped or its partitions have been doubled.
func (t *Table) RouteID() int32 {
	if len(t.Routes) == 0 {
		return t.ID
	}
	return t.Routes[len(t.Routes)-1].ID
}

// Retired reports whether a client that uses the given table ID must have looked the table up before a table
// swap. Of the IDs issued before a swap, only t.ID remains in use. The method detects a swap by checking whether
// the table's first two routes have the same partition count.
func (t *Table) Retired(id int32) bool {
	return id == t.ID && len(t.Routes) > 1 && t.Routes[0].PartitionCount == t.Routes[1].PartitionCount
}
