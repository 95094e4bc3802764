package ops

// archives reports tables that look protected by changes.archive, but could not be restored from it.
func (d *doctor) archives() {
	for _, u := range d.now.Unprotected {
		try := "backup create " + u.Archive + " " + u.Table
		if u.Foreign {
			try = "set its changes.archive to a place of this cluster, and make a backup there"
		}
		d.find(Warning, "table "+u.Table, "its archive has no backup to go on from: its changes cannot be restored", u.Archive+": "+u.Why, try)
	}
}
