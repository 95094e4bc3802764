package clustercopy_test

import (
	"context"
	"log"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/admin/clustercopy"
)

// The writers of the source must be stopped. Set Save and State to go on after an interruption.
func ExampleCopy() {
	ctx := context.Background()
	from, err := admin.Open(ctx, []string{"10.0.0.1:34601"})
	if err != nil {
		log.Panic(err)
	}
	defer from.Close()
	to, err := admin.Open(ctx, []string{"10.0.1.1:34601"})
	if err != nil {
		log.Panic(err)
	}
	defer to.Close()

	job := clustercopy.Copy{From: from, To: to}
	tables, _, err := job.Plan(ctx)
	if err != nil {
		log.Panic(err)
	}
	for _, t := range tables {
		result, err := job.Run(ctx, t)
		if err != nil {
			log.Panic(err)
		}
		log.Printf("%s: %d records copied and compared %q", t.Name, result.Records, result.Notes)
	}
}
