//go:build linux

package records

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"github.com/arionkv/arion/client"
)

// mongoDB launches a replica set, of which only the first member can be the primary.
func (c *contest) mongoDB(program string, members int) launcher {
	return func(ctx context.Context, s *server) (err error) {
		if s.Cluster, err = s.lab.MongoDB(program, tableName, members, int64(c.cacheMB())<<20); err != nil {
			return err
		}
		conn, err := s.dial(ctx)
		if err != nil {
			return err
		}
		m := &mongoFeeds{socket: conn}
		if s.fresh {
			list := bsoncore.NewArrayBuilder()
			for i, addr := range s.Addrs {
				list.AppendDocument(doc().AppendInt32("_id", int32(i)).AppendString("host", addr).AppendInt32("priority", int32(max(0, 1-i))).Build())
			}
			set := doc().AppendString("_id", tableName).AppendArray("members", list.Build()).Build()
			if _, err := m.do("admin", doc().AppendDocument("replSetInitiate", set)); err != nil {
				return err
			}
		}
		// A write that all members acknowledge shows that the set is complete.
		return eventually(ctx, func() error {
			_, err := m.do(tableName, doc().AppendString("insert", "starts").AppendArray("documents", arrayOf(doc())).
				AppendDocument("writeConcern", doc().AppendInt32("w", int32(members)).AppendInt32("wtimeout", 1000).Build()))
			return err
		})
	}
}

// mongoFeeds keeps each record in a document whose _id is HASH/SORT, so that one index serves gets and ranges.
type mongoFeeds struct {
	*socket
	reply []byte
}

func connectMongo(ctx context.Context, s *server) (feedClient, error) {
	conn, err := s.dial(ctx)
	return &mongoFeeds{socket: conn}, err
}

var (
	majority     = doc().AppendString("w", "majority").AppendBoolean("j", true).Build()
	readMajority = doc().AppendString("level", "majority").Build()
	ascending    = doc().AppendInt32("_id", 1).Build()
	descending   = doc().AppendInt32("_id", -1).Build()
)

func doc() *bsoncore.DocumentBuilder { return bsoncore.NewDocumentBuilder() }

func arrayOf(d *bsoncore.DocumentBuilder) bsoncore.Array {
	return bsoncore.NewArrayBuilder().AppendDocument(d.Build()).Build()
}

func withID(hashKey, sortKey []byte) *bsoncore.DocumentBuilder {
	return doc().AppendString("_id", string(hashKey)+"/"+string(sortKey))
}

func withHashKey(hashKey []byte) bsoncore.Document {
	return doc().AppendDocument("_id", doc().AppendString("$gte", string(hashKey)+"/").AppendString("$lt", string(hashKey)+"/~").Build()).Build()
}

func (c *mongoFeeds) read(_ context.Context, r *reading) error {
	find := doc().AppendString("find", tableName).AppendBoolean("singleBatch", true).
		AppendDocument("readConcern", readMajority)
	switch r.op {
	case opGet:
		find.AppendDocument("filter", withID(r.hashKey, r.sortKey).Build()).AppendInt32("limit", 1)
	case opFirst:
		find.AppendDocument("filter", withHashKey(r.hashKey)).AppendDocument("sort", ascending).AppendInt32("limit", pageRecords)
	case opNewest:
		find.AppendDocument("filter", withHashKey(r.hashKey)).AppendDocument("sort", descending).AppendInt32("limit", pageRecords)
	default:
		find.AppendDocument("filter", withHashKey(r.hashKey)).AppendDocument("sort", ascending)
	}
	reply, err := c.do(tableName, find)
	if err != nil {
		return err
	}
	// A member of another type is empty, which the check of the answer reports.
	batch, _ := reply.Lookup("cursor", "firstBatch").ArrayOK()
	found, err := batch.Values()
	for _, item := range found {
		record, _ := item.DocumentOK()
		id, _ := record.Lookup("_id").StringValueOK()
		_, value, _ := record.Lookup("v").BinaryOK()
		r.add([]byte(id), value)
	}
	return err
}

func (c *mongoFeeds) count(_ context.Context, hashKey []byte) (int64, error) {
	reply, err := c.do(tableName, doc().AppendString("count", tableName).AppendDocument("query", withHashKey(hashKey)).
		AppendDocument("readConcern", readMajority))
	n, _ := reply.Lookup("n").AsInt64OK()
	return n, err
}

func (c *mongoFeeds) put(_ context.Context, hashKey, sortKey, value []byte) error {
	update := doc().AppendDocument("q", withID(hashKey, sortKey).Build()).AppendDocument("u", doc().AppendBinary("v", 0, value).Build()).AppendBoolean("upsert", true)
	_, err := c.write(doc().AppendString("update", tableName).AppendArray("updates", arrayOf(update)))
	return err
}

func (c *mongoFeeds) load(_ context.Context, rows []client.Row) error {
	list := bsoncore.NewArrayBuilder()
	for _, row := range rows {
		list.AppendDocument(withID(row.HashKey, row.SortKey).AppendBinary("v", 0, row.Value).Build())
	}
	_, err := c.write(doc().AppendString("insert", tableName).AppendArray("documents", list.Build()))
	return err
}

func (c *mongoFeeds) write(command *bsoncore.DocumentBuilder) (bsoncore.Document, error) {
	return c.do(tableName, command.AppendDocument("writeConcern", majority))
}

// do runs a command. The reply is valid until the next. Both are an OP_MSG:
//
//	| length 4 | request id 4 | response to 4 | opcode 4 | flags 4 | section kind 1 | document |
func (c *mongoFeeds) do(database string, command *bsoncore.DocumentBuilder) (bsoncore.Document, error) {
	const opcodeAt, opMsg = 12, 2013
	var head [21]byte
	body := command.AppendString("$db", database).Build()
	binary.LittleEndian.PutUint32(head[:], uint32(len(head)+len(body)))
	binary.LittleEndian.PutUint32(head[opcodeAt:], opMsg)
	c.out = append(append(c.out, head[:]...), body...)
	if err := c.flush(); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(c.in, head[:]); err != nil {
		return nil, err
	}
	size := int(binary.LittleEndian.Uint32(head[:])) - len(head)
	if size <= 0 {
		return nil, errors.New("the reply has no document")
	}
	c.reply = slices.Grow(c.reply[:0], size)[:size]
	if _, err := io.ReadFull(c.in, c.reply); err != nil {
		return nil, err
	}
	reply := bsoncore.Document(c.reply)
	if ok, _ := reply.Lookup("ok").AsInt64OK(); ok != 1 || reply.Lookup("writeErrors").Data != nil || reply.Lookup("writeConcernError").Data != nil {
		return nil, fmt.Errorf("the command has failed: %.500s", reply)
	}
	return reply, nil
}
