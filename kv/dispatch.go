package kv

// Handler has one method for each kind of Write, which Write.Dispatch calls. When a new kind is added here,
// the compiler forces every handler to support it.
type Handler interface {
	Put(*Put) error
	Remove(*Remove) error
	Add(*Add) error
	Mutate(*Mutate) error
	Txn(*Txn) error
	Batch(*Batch) error
	Edit(*Edit) error
	KeyStep(*KeyStep) error
	Wipe(*Wipe) error
	Duplicate(*Duplicate) error
	Update(*Update) error
	Operate(*Operate) error
	TxnStep(*TxnStep) error
	Drop(*Drop) error
	Index(*Index) error
}

// Dispatch implements Write.
func (p *Put) Dispatch(h Handler) error { return h.Put(p) }

// Dispatch implements Write.
func (r *Remove) Dispatch(h Handler) error { return h.Remove(r) }

// Dispatch implements Write.
func (a *Add) Dispatch(h Handler) error { return h.Add(a) }

// Dispatch implements Write.
func (m *Mutate) Dispatch(h Handler) error { return h.Mutate(m) }

// Dispatch implements Write.
func (t *Txn) Dispatch(h Handler) error { return h.Txn(t) }

// Dispatch implements Write.
func (e *Edit) Dispatch(h Handler) error { return h.Edit(e) }

// Dispatch implements Write.
func (s *KeyStep) Dispatch(h Handler) error { return h.KeyStep(s) }

// Dispatch implements Write.
func (w *Wipe) Dispatch(h Handler) error { return h.Wipe(w) }

// Dispatch implements Write.
func (d *Duplicate) Dispatch(h Handler) error { return h.Duplicate(d) }

// Dispatch implements Write.
func (u *Update) Dispatch(h Handler) error { return h.Update(u) }

// Dispatch implements Write.
func (o *Operate) Dispatch(h Handler) error { return h.Operate(o) }

// Dispatch implements Write.
func (s *TxnStep) Dispatch(h Handler) error { return h.TxnStep(s) }

// Dispatch implements Write.
func (d *Drop) Dispatch(h Handler) error { return h.Drop(d) }

// Dispatch implements Write.
func (x *Index) Dispatch(h Handler) error { return h.Index(x) }
