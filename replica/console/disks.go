package console

import (
	"errors"
	"fmt"
	"strconv"
)

func (c *Console) addDiskCommand(args []string) (string, error) {
	if len(args) != 1 {
		return "", errors.New("expected one directory, as DIR or TAG:DIR")
	}
	return c.o.Host.AddDisk(args[0])
}

func (c *Console) removeDisk(args []string) (string, error) {
	giveUp := len(args) == 2 && args[1] == "give-up"
	if len(args) != 1 && !giveUp {
		return "", errors.New("expected a disk tag, followed by the keyword \"give-up\" if the disk's replicas are lost")
	}
	left, err := c.o.Host.RemoveDisk(args[0], giveUp)
	return strconv.Itoa(left), err
}

func (c *Console) moveToDisk(args []string) (string, error) {
	if len(args) != 2 {
		return "", errors.New("expected a shard, as TABLE_ID.SHARD, and a disk tag")
	}
	table, index, ok := parseShard(args[0])
	if !ok {
		return "", fmt.Errorf("%q is not a shard: expected TABLE_ID.SHARD, such as 2.0", args[0])
	}
	if arrived, err := c.o.Host.Move(table, index, "", args[1]); !arrived {
		return "1", err
	}
	return "0", nil
}
