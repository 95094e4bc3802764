package gate

import (
	"fmt"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// reach returns audit log fields for the records that a request affects without naming them individually: the
// bounds of a scan or range, or the rule of a wipe. It returns nil if eachKey lists all of the request's
// keys.
func (o *operands) reach(m setting.Model) logrus.Fields {
	d := reachDescriber{model: m}
	if o.visit(&d); len(d.deletes) > 0 {
		return logrus.Fields{"deletes": d.deletes[:min(len(d.deletes), keysPerLine)]}
	}
	return d.reads
}

// reachDescriber is the kv.Visitor that reach uses to collect its fields.
type reachDescriber struct {
	model   setting.Model
	reads   logrus.Fields
	deletes []string
}

func (*reachDescriber) Key(kv.KeyForm, []byte) {}

func (d *reachDescriber) Reach(r kv.Reach) {
	switch r.Kind {
	case kv.ReadsSpan:
		d.reads = spanFields(d.model, r.Span)
	case kv.ReadsIndex:
		d.reads = logrus.Fields{"index": r.ID}
	case kv.ReadsCursor:
		d.reads = logrus.Fields{"continues_scan": int64(r.ID)}
	case kv.DeletesByRule:
		d.deletes = append(d.deletes, wipeText(&r.Rule))
	case kv.DeletesSet:
		d.deletes = append(d.deletes, dropText(r.Set))
	case kv.DeletesOrdered:
		d.deletes = append(d.deletes, fmt.Sprintf("keys from %q to %q", orderedText(r.Span.Lower), orderedText(r.Span.Upper)))
	case kv.DeletesMissing:
		d.deletes = append(d.deletes, "what a copy lacks in slots "+r.Span.Slots().String())
	}
}

func orderedText(ordered []byte) string {
	return loggedKey(setting.ModelOrdered, key.AppendUnordered(nil, ordered), auditKeyLen)
}

// spanFields returns log fields for the slots of a scan, and for each bound that is a key. It omits the slots
// for an ordered table, where they only identify the partition and the keys are more informative.
func spanFields(m setting.Model, s kv.Span) logrus.Fields {
	fields := logrus.Fields{}
	if slots := s.Slots(); slots.Valid() && m != setting.ModelOrdered {
		fields["slots"] = slots.String()
	}
	for name, bound := range map[string][]byte{"from": s.Lower, "to": s.Upper} {
		(&operands{key: bound}).eachKey(m, func(k []byte) { fields[name] = loggedKey(m, k, auditKeyLen) })
	}
	return fields
}

func wipeText(r *kv.WipeRule) string {
	name := r.Name[:min(len(r.Name), auditKeyLen)]
	switch r.What {
	case kv.WipeName:
		return fmt.Sprintf("sort key %q", name)
	case kv.WipePrefix:
		return fmt.Sprintf("sort keys that begin with %q", name)
	}
	return "all records"
}

func dropText(set []byte) string {
	if len(set) == 0 {
		return "all records"
	}
	return fmt.Sprintf("set %q", set[:min(len(set), auditKeyLen)])
}
