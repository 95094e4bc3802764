package client

import "fmt"

// handles names the handle that serves each model.
var handles = map[string]string{"records": "the methods of Table", "ordered": "Table.Ordered", "bins": "Table.Bins"}

// wrongModel explains that a table of the model has takes no call for the model wants. It returns nil
// if it does, or if has is not known.
func wrongModel(has, wants string) error {
	if has == wants || handles[has] == "" {
		return nil
	}
	return fmt.Errorf("the table has the model %s, but this call requires the model %s: use %s", has, wants, handles[has])
}

// wrongModel is the cause of an invalid argument if the call does not suit its table, and otherwise nil.
func (c *pendingCall) wrongModel() error {
	if c.snap == nil {
		return nil
	}
	switch c.op {
	case &opChanges, &opDuplicate, &opWipe: // for tables of several models
		return nil
	case &opUpdate, &opRange:
		return wrongModel(c.snap.Model, "ordered")
	}
	return wrongModel(c.snap.Model, "records")
}
