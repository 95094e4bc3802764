package admin

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/arionkv/arion/kv/setting"
)

// A later release may declare indexes with functions or options that this client does not know. The client lists what
// it can read of them, and keeps their text when it edits the list.

// listedIndex is one element of the setting that lists a table's indexes.
type listedIndex struct {
	Index
	text   json.RawMessage
	parsed *setting.Index // nil if this client does not understand it
}

func readIndexList(value string) ([]listedIndex, error) {
	if value == "" {
		return nil, nil
	}
	var texts []json.RawMessage
	if err := json.NewDecoder(strings.NewReader(value)).Decode(&texts); err != nil {
		return nil, fmt.Errorf("%s is not a JSON list of indexes: %w", setting.RecordIndexesName, err)
	}
	list := make([]listedIndex, len(texts))
	for i, text := range texts {
		x := &list[i]
		x.text = text
		if parsed, err := setting.ParseRecordIndexes("[" + string(text) + "]"); err == nil {
			x.Index, x.parsed = setting.DeclarationOf(parsed[0]), &parsed[0]
		} else {
			_ = json.Unmarshal(text, &x.Index) // it fills in the members that have the expected types
		}
	}
	return list, nil
}

func newListedIndex(x setting.Index) listedIndex {
	declared := setting.DeclarationOf(x)
	text, _ := json.Marshal(declared) // plain texts always encode
	return listedIndex{declared, text, &x}
}

// indexListText writes the setting, which is empty for no indexes.
func indexListText(list []listedIndex) string {
	if len(list) == 0 {
		return ""
	}
	texts := make([]string, len(list))
	for i := range list {
		texts[i] = string(list[i].text)
	}
	return "[" + strings.Join(texts, ",") + "]"
}
