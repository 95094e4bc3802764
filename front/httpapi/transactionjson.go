package httpapi

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

// transactionJSON is the request body of a transaction.
type transactionJSON struct {
	ID         *string                    `json:"id"`
	Conditions boundedList[conditionJSON] `json:"conditions"`
	Operations boundedList[operationJSON] `json:"operations"`
}

// conditionJSON specifies one or more tests on a single record. See recordJSON for the pairs of text and
// base64 members.
type conditionJSON struct {
	HashKey       *string `json:"hash_key"`
	HashKeyBase64 *[]byte `json:"hash_key_base64"`
	SortKey       *string `json:"sort_key"`
	SortKeyBase64 *[]byte `json:"sort_key_base64"`
	Exists        *bool   `json:"exists"`
	Version       *string `json:"version"`
	Value         *string `json:"value"`
	ValueBase64   *[]byte `json:"value_base64"`
	AtLeast       *int64  `json:"at_least"`
	AtMost        *int64  `json:"at_most"`

	Where *string         `json:"where"`
	Args  *jsontext.Value `json:"args"`
}

// transaction is a parsed transaction request.
type transaction struct {
	kv.TransactionBuilder
	conditionAt []string // the JSON pointer of each condition
	operationOf []int    // for each mutation, the index of its operation in operations
	operations  []*operation
}

func (r *request) parseTransaction(body []byte) (*transaction, error) {
	var j transactionJSON
	if err := unmarshal(body, &j); err != nil {
		return nil, err
	}
	if err := rejectNull(body); err != nil {
		return nil, err
	}
	switch {
	case len(j.Operations) == 0:
		return nil, errInvalid.because(`the transaction has no "operations"`)
	case j.Conditions != nil && len(j.Conditions) == 0:
		return nil, errInvalid.because(`"conditions" is empty; specify at least one condition or omit the member`)
	}
	t := new(transaction)
	if j.ID != nil {
		if err := checkTransactionID(*j.ID); err != nil {
			return nil, err
		}
		t.ID = *j.ID
	}
	for i := range j.Conditions {
		if err := t.addCondition(&j.Conditions[i], fmt.Sprint("/conditions/", i)); err != nil {
			return nil, errInvalid.because("/conditions/%d: %v", i, err)
		}
	}
	for i := range j.Operations {
		o, err := r.operationOf(&j.Operations[i])
		if err != nil {
			return nil, errInvalid.because("/operations/%d: %v", i, err)
		}
		t.addOperation(o)
	}
	switch err := t.Check(); {
	case errors.Is(err, kv.ErrTooLarge):
		return nil, errTooLarge.because("%s", kv.Detail(err))
	case err != nil:
		return nil, errInvalid.because("%s", kv.Detail(err))
	}
	return t, nil
}

func checkTransactionID(id string) error {
	if id == "" || len(id) > kv.MaxTransactionIDLen {
		return errInvalid.because("the id is %d bytes long, but must be 1 to %d bytes", len(id), kv.MaxTransactionIDLen)
	}
	return nil
}

func (t *transaction) addOperation(o *operation) {
	for _, c := range o.conditions {
		t.Guard(o.hashKey, c)
		member := map[kv.Test]string{kv.IfVersion: "/if_version", kv.IfMatch: "/if"}[c.Test]
		t.conditionAt = append(t.conditionAt, fmt.Sprintf("/operations/%d%s", len(t.operations), member))
	}
	for _, m := range o.mutations() {
		t.Do(o.hashKey, m)
		t.operationOf = append(t.operationOf, len(t.operations))
	}
	t.operations = append(t.operations, o)
}

// addCondition adds all tests in j to the transaction. The second argument is the JSON pointer to j in the
// request body, and is used in error reports.
func (t *transaction) addCondition(j *conditionJSON, at string) error {
	hashKey, hasHashKey, hashKeyErr := fromMembers("hash_key", j.HashKey, j.HashKeyBase64)
	sortKey, hasSortKey, sortKeyErr := fromMembers("sort_key", j.SortKey, j.SortKeyBase64)
	conditions, testErr := j.tests()
	switch err := errors.Join(hashKeyErr, sortKeyErr, testErr); {
	case err != nil:
		return err
	case !hasHashKey || !hasSortKey:
		return errInvalid.because(`hash_key and sort_key are both required; use "" for an empty sort key`)
	case len(conditions) == 0:
		return errInvalid.because("a condition needs exists, version, value, where, at_least or at_most")
	}
	for _, c := range conditions {
		c.SortKey = sortKey
		t.If(hashKey, c)
		t.conditionAt = append(t.conditionAt, at)
	}
	return nil
}

// tests converts j to a list of conditions. The caller must set their sort key.
func (j *conditionJSON) tests() (all []kv.Condition, err error) {
	add := func(test kv.Test, operand []byte) { all = append(all, kv.Condition{Test: test, Operand: operand}) }
	if j.Exists != nil && *j.Exists {
		add(kv.IfExists, nil)
	} else if j.Exists != nil {
		add(kv.IfAbsent, nil)
	}
	if j.Version != nil {
		version, err := strconv.ParseUint(*j.Version, 10, 64)
		if err != nil {
			return nil, errInvalid.because(`version must be a record's version, or "0" for a record that must not exist`)
		}
		add(kv.IfVersion, binary.BigEndian.AppendUint64(nil, version))
	}
	if filter, err := encode(expression{"where", j.Where, j.Args}, expr.ParseFilter); err != nil {
		return nil, err
	} else if filter != nil {
		add(kv.IfMatch, filter)
	}
	value, hasValue, err := fromMembers("value", j.Value, j.ValueBase64)
	if hasValue {
		add(kv.IfEqual, value)
	}
	if j.AtLeast != nil {
		add(kv.IfIntGreaterOrEqual, strconv.AppendInt(nil, *j.AtLeast, 10))
	}
	if j.AtMost != nil {
		add(kv.IfIntLessOrEqual, strconv.AppendInt(nil, *j.AtMost, 10))
	}
	return all, err
}
