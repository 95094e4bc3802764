//go:build linux

package records

import (
	"bufio"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// document is an order in the input files of the case Bulk. A quarter are open, and half are paid.
type document struct {
	ID       string  `json:"id"`
	Customer string  `json:"customer"`
	City     string  `json:"city"`
	Status   string  `json:"status"`
	Total    float64 `json:"total"`
	Paid     bool    `json:"paid"`
	Note     string  `json:"note"`
}

// The texts have characters of one to four bytes in UTF-8, and some that CSV or JSON must escape.
var (
	cities    = []string{"Leeds", "São Paulo", "Köln", "Київ", "東京", "Washington, D.C."}
	noteWords = strings.Fields(`please deliver before noon, "fragile" parcel größer déjà посылка 配達 📦 to the back door`)
)

func newDocument(random *rand.Rand, n, documents int) document {
	note := make([]string, 8+random.IntN(16))
	for i := range note {
		note[i] = noteWords[random.IntN(len(noteWords))]
	}
	return document{
		ID: fmt.Sprintf("order-%010d", scatter(n, documents)), Customer: fmt.Sprint("customer-", random.IntN(documents)),
		City: cities[random.IntN(len(cities))], Status: []string{"open", "packed", "held", "closed"}[n%4],
		Total: float64(random.IntN(1_000_000)) / 100, Paid: n%2 == 1, Note: strings.Join(note, " "),
	}
}

// writeDocuments writes the same documents to in.jsonl and in.csv.
func writeDocuments(dir string, documents int) error {
	jsonFile, err := os.Create(filepath.Join(dir, "in.jsonl"))
	if err != nil {
		return err
	}
	defer jsonFile.Close()
	csvFile, err := os.Create(filepath.Join(dir, "in.csv"))
	if err != nil {
		return err
	}
	defer csvFile.Close()
	lines, rows := bufio.NewWriter(jsonFile), csv.NewWriter(csvFile)
	random := rand.New(rand.NewPCG(1, 1))
	err = rows.Write([]string{"id", "customer", "city", "status", "total", "paid", "note"})
	for n := 0; n < documents && err == nil; n++ {
		d := newDocument(random, n, documents)
		total := strconv.FormatFloat(d.Total, 'f', 2, 64)
		err = errors.Join(json.NewEncoder(lines).Encode(d),
			rows.Write([]string{d.ID, d.Customer, d.City, d.Status, total, strconv.FormatBool(d.Paid), d.Note}))
	}
	rows.Flush()
	return errors.Join(err, lines.Flush(), rows.Error(), jsonFile.Sync(), csvFile.Sync())
}

// The readings are divided equally among the devices, and arrive in order of time.
const readingDevices, readingHours = 1000, 7 * 24

// writeReadings writes a time series to readings.csv, with the device as the hash key and the time as the sort key.
func writeReadings(dir string, readings int) error {
	file, err := os.Create(filepath.Join(dir, "readings.csv"))
	if err != nil {
		return err
	}
	defer file.Close()
	rows, random := csv.NewWriter(file), rand.New(rand.NewPCG(1, 1))
	start, step := time.Date(2031, 3, 2, 0, 0, 0, 0, time.UTC), readingHours*time.Hour/time.Duration(readings)
	err = rows.Write([]string{"hash_key", "sort_key", "value"})
	for n := 0; n < readings && err == nil; n++ {
		device, at := fmt.Sprint("device-", n%readingDevices), start.Add(time.Duration(n)*step).Format(time.RFC3339)
		value := fmt.Sprintf(`{"device":%q,"at":%q,"site":%q,"temp":%.2f,"humidity":%d,"ok":true}`,
			device, at, cities[n%readingDevices%len(cities)], 15+10*random.NormFloat64(), random.IntN(100))
		err = rows.Write([]string{device, at, value})
	}
	rows.Flush()
	return errors.Join(err, rows.Error(), file.Sync())
}
