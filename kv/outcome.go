package kv

// Outcome is the result of applying a Write. Most fields belong to one kind of write and are zero
// for the others.
type Outcome struct {
	// Status is OK, Invalid or Unmet, or Late for an Update whose Once has expired.
	Status Status
	// Foreign is set if a split has moved the records to another shard. Nothing was written, and
	// the other fields are meaningless.
	Foreign bool
	// Postponed is set if earlier writes have used up the memory budget of the log entry. Nothing
	// was written, and the leader proposes the write again, so fronts never see this.
	Postponed bool
	// Waits is like Postponed, but the leader keeps the write until a transaction has unlocked its hash key, or
	// the change feed has been told of an earlier, large change to it.
	Waits bool
	// Repeated says that an earlier attempt with the same WriteID has had this outcome.
	Repeated bool
	// Refusal is set if the WriteID allows no attempt. Nothing was written, and fronts get it as the error.
	Refusal error
	// Version is that of the records written. It is higher for each log entry of a shard, and
	// for each write of a record that follows a Txn on it.
	Version uint64
	// Sum is what an Add arrived at. If that does not fit, the write is Invalid and Sum
	// the number stored. For a write with an id and an EndSlotOf, it is that slot.
	Sum int64
	// Shown is the record that a Condition was to show.
	Shown Shown
	// Operated is what an Operate did. Its Status is OK, whatever the code in there.
	Operated *Operated
	// Seen is the version at which a refused write of a TxnStep has read the record; 0 = it has not.
	Seen uint64
	// Got is what the gets of a Txn have found, in their order. Its Status is OK if Then was
	// done, Unmet if Else was.
	Got []Got
	// Next is set if a Duplicate of a copy has examined only part of its range. It is the
	// Copied.From with which the sender has to continue.
	Next []byte
	// Steps are those of an Update.
	Steps []StepOutcome
	// Results are those of the operations of an Edit; see object.Results. For a Txn, see TxnFault.
	Results []byte
	// Surplus is by how many bytes the values that were stored exceed the write itself, as when one field of a large
	// document is updated. It is for the limits on bytes, and does not leave the server.
	Surplus int
}

// Plain reports whether the outcome is a success that tells nothing but its version.
func (o *Outcome) Plain() bool {
	return o.Status == OK && o.Sum == 0 && o.Seen == 0 && !o.Shown.Asked && o.Operated == nil && len(o.Got)+len(o.Steps)+len(o.Results) == 0
}

// Shown is the record of a Condition as it was before the write.
type Shown struct {
	Asked, Exists bool
	Value         []byte
}
