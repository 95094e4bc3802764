package table

// RouteID returns the id that routing replies carry now. It differs from ID once the partitions have been
// doubled, and is the one by which Pegasus's tools know the table.
func (t *Table) RouteID() int32 {
	if len(t.Routes) == 0 {
		return t.ID
	}
	return t.Routes[len(t.Routes)-1].ID
}
