package table

// RouteID returns the table ID currently used in routing replies, which is also the ID that Pegasus tools
// use. It differs from ID once the table has been swapped or its partitions have been doubled.
func (t *Table) RouteID() int32 {
	if len(t.Routes) == 0 {
		return t.ID
	}
	return t.Routes[len(t.Routes)-1].ID
}

// Retired reports whether a client that uses id looked the table up before a swap. The only ID that survives
// from before a swap is the table's own, and a swap is recognisable because the next route has the same
// partition count.
func (t *Table) Retired(id int32) bool {
	return id == t.ID && len(t.Routes) > 1 && t.Routes[0].PartitionCount == t.Routes[1].PartitionCount
}
