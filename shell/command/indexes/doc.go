// Package indexes has the commands on the secondary indexes of tables of model records.
package indexes
