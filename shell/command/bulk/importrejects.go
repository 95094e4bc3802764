package bulk

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// membersOf converts r to the members of a JSON object for the rejects file, in a form that can be imported
// again once the cause has been fixed.
func membersOf(r transfer.Record) (map[string]any, error) {
	const longestText = 64 << 10 // longer values use base64, since JSON escapes can make text six times as long
	value := r.Value
	if len(value) > longestText {
		r.Value = nil
	}
	text, err := json.Marshal(r.JSON())
	if err != nil {
		return nil, err
	}
	var encoded map[string]json.RawMessage
	if err := json.Unmarshal(text, &encoded); err != nil {
		return nil, err
	}
	members := map[string]any{}
	for name, member := range encoded {
		members[name] = member
	}
	if len(value) > longestText {
		members["value"] = map[string][]byte{"b64": value}
	}
	return members, nil
}

// setOldRejectsAside renames the rejects file left by an earlier import of the same file, so that old rejects
// are not mistaken for new ones. It does not rename the file in these cases:
//
//   - The import is being resumed.
//   - The input is a pipe, so the rejects may be the only copy of those records.
//   - The user named the rejects file, and may be using it for several imports.
func (m *importer) setOldRejectsAside() {
	first := m.files[0]
	collects := m.c.Flags.Changed("resume") || m.c.Flags.Changed("rejects") || isPipe(first)
	if collects || !isRegular(m.rejectsPath) || slices.Contains(m.files, m.rejectsPath) {
		return
	}
	previous := first + ".previous" + rejectsEnding
	err := os.Rename(m.rejectsPath, previous)
	if err == nil {
		err = durable.SyncName(previous)
	}
	if err != nil {
		m.findings.add(warn.Warning{Text: "the rejects of an earlier import remain: " + err.Error()})
	}
}

// A rejectedRow is an entry of the rejects file.
type rejectedRow struct {
	*transfer.Malformed
	record *transfer.Record // nil if the row could not be parsed
}

func rejectedRecord(r transfer.Record, line int64, cause error) rejectedRow {
	return rejectedRow{&transfer.Malformed{Line: line, Cause: cause}, &r}
}

// reject encodes a row for writeRejects as one JSON line, with the line number and the cause. The file is created at
// the first reject, and never truncated.
func (m *importer) reject(bad rejectedRow) (err error) {
	m.state.Rejected++
	m.bar.Add(0, 1)
	if len(m.causes) == 0 || (m.dry && len(m.causes) < previewRecords) {
		m.causes = append(m.causes, m.inFile(m.state.FilesDone, bad.Error()))
	}
	if m.dry {
		return nil
	}
	if m.rejects == nil {
		if m.rejects, err = os.OpenFile(m.rejectsPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600); err != nil {
			return fmt.Errorf("rejects: %w", err)
		}
	}
	members := map[string]any{"text": bad.Text}
	if bad.record != nil {
		if members, err = membersOf(*bad.record); err != nil {
			return err
		}
	}
	members["line"], members["error"] = bad.Line, m.inFile(m.state.FilesDone, bad.Error())
	line, err := json.Marshal(members)
	if err != nil {
		return fmt.Errorf("rejects: %w", err)
	}
	m.newRejects = append(render.AppendSafeJSON(m.newRejects, line), '\n')
	return nil
}

// writeRejects appends the rejects of the current batch to the file.
func (m *importer) writeRejects() error {
	if len(m.newRejects) == 0 {
		return nil
	}
	_, err := m.rejects.Write(m.newRejects)
	m.newRejects = m.newRejects[:0]
	if err != nil {
		return fmt.Errorf("rejects: %w", err)
	}
	return nil
}

// commitRejects syncs and closes the rejects file. It must be called before a summary or a resume file
// reports the rejected rows as processed.
func (m *importer) commitRejects() error {
	if m.rejects == nil {
		return nil
	}
	file := m.rejects
	m.rejects = nil
	if err := durable.Commit(file, m.rejectsPath); err != nil {
		return fmt.Errorf("rejects: %w", err)
	}
	return nil
}
