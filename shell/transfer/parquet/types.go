package parquet

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"

	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// This file applies the column types that Arrow and Spark record in the metadata, and warns about types that
// are not supported.

// futureType represents a logical type that the library does not recognise, and would otherwise treat as
// absent.
type futureType struct{ format.NullType }

func (*futureType) String() string { return "of a later version of Parquet" }

// markFutureTypes assigns futureType to each field whose only type annotation is an unrecognised logical
// type.
func markFutureTypes(schema []format.SchemaElement, footer []byte) error {
	var annotated struct {
		Schema []struct {
			LogicalType *struct{} `thrift:"10,optional"`
		} `thrift:"2,required"`
	}
	if _, err := decodeStruct(footer, &annotated); err != nil {
		return err
	}
	for i, field := range annotated.Schema {
		if e := &schema[i]; field.LogicalType != nil && e.LogicalType.Value == nil && !e.ConvertedType.Valid {
			e.LogicalType.Value = &futureType{}
		}
	}
	return nil
}

// applyArrowTypes uses the Arrow schema to select the writers for durations and periods, and marks
// unsupported types as unknown.
func applyArrowTypes(leaves []*node, schema string) {
	// A program that rewrites a file may leave a stale Arrow schema in it. Ignore such a schema, because the
	// columns can be read without it.
	types, err := arrowTypes(schema)
	if err != nil || len(types) != len(leaves) {
		return
	}
	for i, leaf := range leaves {
		t := types[i]
		var write valueWriter
		switch name := string(t.extension); {
		case name == "pandas.period":
			write = periodWriter(t.parameters)
			if write == nil {
				leaf.unknown = name + string(t.parameters)
			}
		case name == "", name == "arrow.json", name == "arrow.parquet.variant", name == "arrow.uuid" && !leaf.binary:
		case strings.HasSuffix(name, ".wkb"): // a geometry
		default:
			leaf.unknown = name
		}
		if t.bits > 64 && leaf.binary { // Polars's Int128 and UInt128
			leaf.unknown = fmt.Sprintf("an integer of %d bits", t.bits)
		}
		if t.unit != 0 {
			write = durationWriter(t.unit)
		}
		_, isInteger := logicalTypeOf(leaf).(*format.IntType)
		if write != nil && leaf.Type.V == format.Int64 && (isInteger || logicalTypeOf(leaf) == nil) {
			leaf.write = write
		}
	}
}

const sparkSchemaKey = "org.apache.spark.sql.parquet.row.metadata"

// applySparkTypes uses Spark's schema to identify variants and intervals, which Spark writes without a
// logical type.
func applySparkTypes(fields []*node, schema string) {
	var described struct {
		Fields []struct{ Name, Type string }
	}
	_ = json.Unmarshal([]byte(schema), &described) // nested types are not strings, so they fail to decode and stay empty
	types := map[string]string{}
	for _, f := range described.Fields {
		types[f.Name] = f.Type
	}
	for _, n := range fields {
		if t := types[n.Name]; t == "variant" {
			n.markVariant()
		} else if strings.HasPrefix(t, "interval") {
			n.unknown = t
		}
	}
}

// applyLogicalType marks the field as a variant, or as unknown if its logical type is not supported.
func (n *node) applyLogicalType() {
	switch n.LogicalType.Value.(type) {
	case *format.VariantType:
		n.markVariant()
	case *format.BsonType, *futureType:
		n.unknown = n.LogicalType.String()
	case nil:
		if n.isConverted(deprecated.Bson) {
			n.unknown = "BSON"
		}
	case *format.NullType, *format.GeometryType, *format.GeographyType: // a geometry is stored as its standard bytes
	default:
		if n.binary { // the logical type does not match the physical type
			n.unknown = n.LogicalType.String()
		}
	}
}

// firstUnknown returns the name of the first unsupported type in the field or its descendants, or "".
func (n *node) firstUnknown() string {
	name := n.unknown
	for i := 0; name == "" && i < len(n.children); i++ {
		name = n.children[i].firstUnknown()
	}
	return name
}

func (r *reader) warnOfUnknownTypes() {
	for _, field := range r.fields {
		if name := field.firstUnknown(); name != "" {
			r.warnings = append(r.warnings, warn.UnsupportedType.Newf(
				"the column %.60q has an unsupported type (%.60s), and would be stored as the numbers or bytes that "+
					"encode it; convert it to text first, or omit it with --ignore_columns", field.Name, name))
		}
	}
}

// isFloat reports whether a leaf contains floating-point numbers.
func (n *node) isFloat() bool {
	_, isHalf := n.LogicalType.Value.(*format.Float16Type)
	return n.Type.V == format.Float || n.Type.V == format.Double || (isHalf && !n.binary)
}

// infinityWarnings returns a refusal for each column in which an infinity has been read so far.
func (r *reader) infinityWarnings() (all []warn.Warning) {
	for _, field := range r.fields {
		if slices.ContainsFunc(field.leaves, func(leaf *node) bool { return leaf.infinite }) {
			all = append(all, transfer.InfinityRefusal(field.Name))
		}
	}
	return all
}
