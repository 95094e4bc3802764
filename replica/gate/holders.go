package gate

import "slices"

// OtherHolders returns the advertised addresses of the other servers that have a replica of a slot, sorted. It
// goes through all gossip, so it is not for the path of a request.
func (g *Gate) OtherHolders(table int32, slot uint16) []string {
	return g.directory.otherHolders(table, slot)
}

func (d *directory) otherHolders(table int32, slot uint16) (addresses []string) {
	var nodes []int64
	d.cluster.EachReport(func(r Report) {
		if r.Table == table && r.Node != d.self && r.Slots.Has(slot) {
			nodes = append(nodes, r.Node)
		}
	})
	for _, node := range nodes {
		if address := d.cluster.Address(node); address != "" {
			addresses = append(addresses, address)
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}
