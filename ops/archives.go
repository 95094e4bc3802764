package ops

// archives reports the tables that have changes.archive set, but could not be restored from their archive.
func (d *doctor) archives() {
	for _, t := range d.now.Tables {
		if t.IdleArchive != "" {
			d.find(codeArchiveIdle, Warning, "table "+t.Name,
				"its changes are not archived, because changes.keep is not set",
				"changes.archive is "+t.IdleArchive,
				"envs set changes.keep 86400 --table "+t.Name+"; backup create "+t.IdleArchive+" "+t.Name)
		}
	}
	for _, u := range d.now.Unprotected {
		what, try := "its archive has no base backup, so its changes cannot be restored", "backup create "+u.Archive+" "+
			u.Table
		kind, severity := codeArchiveWithoutBackup, Warning
		switch {
		case u.Unscanned:
			kind = codeArchiveUnchecked
			severity, what, try = Note, "its archive is still being checked for gaps", "run doctor again in a minute"
		case u.Unread:
			kind = codeArchiveUnreadable
			what, try = "it is not known whether its archive can be restored", "backup list "+u.Archive
		case u.Foreign:
			try = "set its changes.archive to a backup location of this cluster, and make a backup there"
		case u.Unmounted:
			kind = codeArchiveUnmounted
			what = "the directory with its backups and its archive does not appear to be mounted"
			try = "mount backup.dir on every server; the archive then catches up, provided that the outage was shorter " +
				"than changes.keep"
		}
		d.find(kind, severity, "table "+u.Table, what, u.Archive+": "+u.Why, try)
	}
}
