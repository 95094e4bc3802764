package admin

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/arionkv/arion/kv/setting"
)

// A later release may define indexes with functions or options that this client does not support. The client
// lists the parts of such indexes that it can parse, and preserves their original text when it edits the
// list.

// listedIndex is one element of the setting that lists a table's indexes.
type listedIndex struct {
	Index
	text   json.RawMessage
	parsed *setting.Index // nil if this client cannot parse the definition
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
			_ = json.Unmarshal(text, &x.Index) // best effort: fills in the fields that have the expected types
		}
	}
	return list, nil
}

func newListedIndex(x setting.Index) listedIndex {
	declared := setting.DeclarationOf(x)
	text, _ := json.Marshal(declared) // encoding plain strings cannot fail
	return listedIndex{declared, text, &x}
}

// indexListText formats the list as the value of the setting. The value is empty if there are no indexes.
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
