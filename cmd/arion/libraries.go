package main

import (
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/transfer/parquet"
	"github.com/arionkv/arion/shell/transfer/xlsx"
)

// Register the workbook and Parquet libraries here, so that other importers of the shell package do not link
// them.
func init() {
	transfer.Register(transfer.Libraries{Workbook: xlsx.Open, Parquet: parquet.Open, NewWorkbook: xlsx.Create, NewParquet: parquet.Create})
}
