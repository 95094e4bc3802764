package records

import (
	"context"
	"encoding/hex"
	"strings"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// KeyVerbs returns the commands that convert keys to and from their encoding in storage and on the wire.
func KeyVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "key encode <hash_key> <sort_key>", Short: "show the stored encoding of a key, in hexadecimal",
			Example: "key encode user1 name\nrdb_key_str2hex user1 name",
			Aliases: []string{"rdb_key_str2hex"}, Min: 2, Max: 2, Run: runKeyEncode,
		}, {
			Use: "key decode <hex>", Short: "decode a stored key into its hash key and sort key",
			Example: "key decode 000575736572316E616D65\nrdb_key_hex2str 00016162",
			Aliases: []string{"rdb_key_hex2str"}, Min: 1, Max: 1, Run: runKeyDecode,
		},
	}
}

func runKeyEncode(_ context.Context, c *cli.Run) error {
	var hashKey, sortKey []byte
	if err := c.DecodeArgs(&hashKey, &sortKey); err != nil {
		return err
	}
	if len(hashKey) > key.MaxHashKeyLen {
		return cli.Usagef("the hash key is too long")
	}
	return c.Value("key", strings.ToUpper(hex.EncodeToString(key.Append(nil, hashKey, sortKey))))
}

func runKeyDecode(_ context.Context, c *cli.Run) error {
	raw, err := hex.DecodeString(strings.TrimPrefix(strings.TrimPrefix(c.Text(0), "hex:"), "0x"))
	if err != nil {
		return cli.Usagef(cli.Quoted(c.Text(0)) + " is not hexadecimal")
	}
	hashKey, sortKey, err := key.Decode(raw)
	if err != nil {
		return cli.Usagef("the argument is not a stored key: " + err.Error())
	}
	p := c.Properties()
	p.Add("hash_key", render.Bytes(hashKey))
	p.Add("sort_key", render.Bytes(sortKey))
	p.Local = true
	return p.Done()
}
