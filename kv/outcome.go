package kv

// Outcome is what became of a Write that went through the log.
type Outcome struct {
	// Status is OK, Invalid or Unmet.
	Status Status
	// Foreign says that the records belong to another partition since a split. Nothing
	// was done, and the rest of the Outcome means nothing.
	Foreign bool
	// Postponed says that the writes before it have used up the memory of their log entry.
	// Nothing was done here either.
	Postponed bool
	// Version is that of the records written. It is higher for each log entry of a shard, and
	// for each write of a record that follows a Txn on it.
	Version uint64
	// Sum is what an Add arrived at. If that does not fit, the write is Invalid and Sum
	// the number stored.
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
	// Next is where a part of a copy is to be gone on with, nil if all of it is done.
	Next []byte
	// Steps are those of an Update.
	Steps []StepOutcome
}

// Shown is the record of a Condition as it was before the write.
type Shown struct {
	Asked, Exists bool
	Value         []byte
}
