package apply

import "github.com/arionkv/arion/replica/setcount"

// CountChanges returns the changes that applied entries have made to the record counts of a table that uses the
// bins model. After each run of entries, the caller passes the result to a setcount.Tally, which resets it.
func (a *Applier) CountChanges() *setcount.Changes { return &a.counts }

// changeCounted applies c to a record in a table that uses the bins model, and updates the record counts. If
// exists is true, old is the visible record that c replaces.
func (o *op) changeCounted(c *change, old *found, exists bool) {
	if exists && !o.dropped(c.key, old) {
		o.counts.Remove(old.value, old.Expire)
	}
	if !c.removes {
		o.counts.Add(c.value, c.header.Expire)
	}
	c.counted = true
	o.change(c)
}

// changeUnread is like changeCounted, but reads the previous record itself.
func (o *op) changeUnread(c *change) error {
	old, stored, err := o.unresolved(c.key)
	if err != nil {
		return err
	}
	o.changeCounted(c, &old, stored && o.visible(c.key, &old))
	return nil
}
