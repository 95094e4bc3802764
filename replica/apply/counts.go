package apply

import "github.com/arionkv/arion/replica/setcount"

// CountChanges returns what the entries applied so far have done to the numbers of records in model bins. The caller
// passes it to a setcount.Tally after each run, which empties it.
func (a *Applier) CountChanges() *setcount.Changes { return &a.counts }

// changeCounted is change for a record of model bins. old is the visible record that it replaces, if exists is set.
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

// changeUnread is changeCounted for a caller that has not read the record.
func (o *op) changeUnread(c *change) error {
	old, stored, err := o.unresolved(c.key)
	if err != nil {
		return err
	}
	o.changeCounted(c, &old, stored && o.visible(c.key, &old))
	return nil
}
