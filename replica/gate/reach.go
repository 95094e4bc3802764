package gate

import (
	"fmt"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// reach returns, for the audit log, which records a request is about beyond those that eachKey names:
// the bounds of a scan or a range, or the rule of a wipe. It is nil for a request that names all its
// keys.
func (o *operands) reach(m setting.Model) logrus.Fields {
	switch q := o.query.(type) {
	case *kv.Range:
		if len(q.HashKey) == 0 && len(q.Lower)+len(q.Upper) > 0 {
			return spanFields(m, q.Span)
		}
	case *kv.Find:
		return logrus.Fields{"index": q.Index}
	case kv.Resume:
		return logrus.Fields{"continues_scan": int64(q)}
	}
	switch w := o.write.(type) {
	case *kv.Wipe:
		return logrus.Fields{"deletes": []string{wipeText(&w.WipeRule)}}
	case *kv.Drop:
		return logrus.Fields{"deletes": []string{dropText(w.Set)}}
	case *kv.Update:
		return deletes(removedRanges(w))
	case *kv.Duplicate:
		return deletes(duplicatedRules(w))
	}
	return nil
}

func deletes(texts []string) logrus.Fields {
	if len(texts) == 0 {
		return nil
	}
	return logrus.Fields{"deletes": texts[:min(len(texts), keysPerLine)]}
}

// spanFields shows the slots of a scan, and each bound that is a key. In an ordered table the slots
// are those of the partition, which the keys say more about.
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

func removedRanges(u *kv.Update) (texts []string) {
	text := func(ordered []byte) string {
		return loggedKey(setting.ModelOrdered, key.AppendUnordered(nil, ordered), auditKeyLen)
	}
	for i := range u.Steps {
		if s := &u.Steps[i]; s.Act == kv.ActRemoveRange {
			texts = append(texts, fmt.Sprintf("keys from %q to %q", text(s.Key), text(s.End)))
		}
	}
	return texts
}

func duplicatedRules(d *kv.Duplicate) (texts []string) {
	if len(d.Copied.To) > 0 {
		texts = append(texts, "what a copy lacks in slots "+kv.Span{Lower: d.Copied.From, Upper: d.Copied.To}.Slots().String())
	}
	_ = d.Each(func(_ uint64, c *feed.Change) error { // a malformed page is refused
		switch c.Kind {
		case feed.Drop:
			texts = append(texts, dropText(c.Key))
		case feed.Wipe:
			rule, _ := kv.DecodeWipeRule(c.Key)
			texts = append(texts, wipeText(&rule))
		}
		return nil
	})
	return texts
}
