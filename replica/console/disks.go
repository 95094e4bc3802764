package console

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/internal/remotecmd"
)

// Each command is built from the function that does its work, which is the real change or its dry run.

func addDiskWith(add func(text string) (tag string, _ error)) remotecmd.Func {
	return func(args []string) (string, error) {
		if len(args) != 1 {
			return "", errors.New("expected one directory, as DIR or TAG:DIR")
		}
		return add(args[0])
	}
}

func removeDiskWith(remove func(tag string, giveUp bool) (left int, _ error)) remotecmd.Func {
	return func(args []string) (string, error) {
		giveUp := len(args) == 2 && args[1] == "give-up"
		if len(args) != 1 && !giveUp {
			return "", errors.New(
				`expected a disk tag, followed by the keyword "give-up" if the disk's replicas are lost`)
		}
		left, err := remove(args[0], giveUp)
		return strconv.Itoa(left), err
	}
}

func moveToDiskWith(move func(table, index int32, from, to string) (arrived bool, _ error)) remotecmd.Func {
	return func(args []string) (string, error) {
		if len(args) != 2 {
			return "", errors.New("expected a shard, as TABLE_ID.SHARD, and a disk tag")
		}
		table, index, ok := parseShard(args[0])
		if !ok {
			return "", fmt.Errorf("%q is not a shard: expected TABLE_ID.SHARD, such as 2.0", args[0])
		}
		if arrived, err := move(table, index, "", args[1]); !arrived {
			return "1", err
		}
		return "0", nil
	}
}
