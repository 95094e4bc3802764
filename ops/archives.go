package ops

// archives reports tables that look protected by changes.archive, but could not be restored from it.
func (d *doctor) archives() {
	for _, t := range d.now.Tables {
		if t.IdleArchive != "" {
			d.find(Warning, "table "+t.Name, "its changes are not archived: it has no changes.keep", "changes.archive is "+t.IdleArchive,
				"envs set changes.keep 86400 --table "+t.Name+", then backup create "+t.IdleArchive+" "+t.Name)
		}
	}
	for _, u := range d.now.Unprotected {
		try := "backup create " + u.Archive + " " + u.Table
		if u.Foreign {
			try = "set its changes.archive to a place of this cluster, and make a backup there"
		}
		d.find(Warning, "table "+u.Table, "its archive has no backup to start from: its changes cannot be restored", u.Archive+": "+u.Why, try)
	}
}
