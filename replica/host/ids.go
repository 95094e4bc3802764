package host

// OwnID returns the first id of the table that clients know by this one; an unknown id stays as it is.
func (h *Host) OwnID(id int32) int32 {
	if r := h.Route(id); r != nil {
		return r.Table.ID
	}
	return id
}

// RouteID is the reverse of OwnID; see table.Table.RouteID.
func (h *Host) RouteID(id int32) int32 {
	if r := h.Route(id); r != nil {
		return r.Table.RouteID()
	}
	return id
}
