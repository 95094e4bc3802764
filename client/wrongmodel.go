package client

import "fmt"

// handles maps each table model to the API that serves it, for error messages.
var handles = map[string]string{"records": "the methods of Table", "ordered": "Table.Ordered", "bins": "Table.Bins"}

// wrongModel returns an error if a call requires a different data model than the table has. The first argument
// is the table's model, and the second is the required model. It returns nil if the table's model is unknown.
func wrongModel(has, wants string) error {
	if has == wants || handles[has] == "" {
		return nil
	}
	return fmt.Errorf("the table has the model %s, but this call requires the model %s: use %s", has, wants, handles[has])
}

// wrongModel returns an error if the call is not valid for the table's model, and nil otherwise. It serves as
// the cause of an ErrInvalidArgument.
func (c *pendingCall) wrongModel() error {
	if c.snap == nil {
		return nil
	}
	switch c.op {
	case &opChanges, &opDuplicate, &opWipe: // these calls work with several models
		return nil
	case &opUpdate, &opRange:
		return wrongModel(c.snap.Model, "ordered")
	}
	return wrongModel(c.snap.Model, "records")
}
