package xlsx

import (
	"archive/zip"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Limits on the XML of each part. A "unit" is what is held in memory at once: a row, a shared string, or the whole of a
// small part.
const (
	maxUnitBytes    = 8 << 20
	maxUnitElements = 200_000
	maxDepth        = 32
)

// The depths of the units of the large parts.
const (
	stringDepth = 2 // sst, si
	rowDepth    = 3 // worksheet, sheetData, row
)

// partDecoder decodes the XML of a part within the limits. It needs no closing, because it only reads the archive.
type partDecoder struct {
	*xml.Decoder
	part                       *zip.File
	raw                        *xml.Decoder
	unit                       io.LimitedReader
	unitDepth, depth, elements int
	exceeded                   error
}

// openPart returns a decoder whose size limits apply separately to each element at unitDepth.
func openPart(part *zip.File, unitDepth int) (*partDecoder, error) {
	size := part.UncompressedSize64
	if size > maxPart || (size > maxUnitBytes && size/maxRatio > part.CompressedSize64) {
		return nil, fmt.Errorf("%s unpacks from %d to %d bytes; the limits are %d GiB and a ratio of %d",
			part.Name, part.CompressedSize64, size, maxPart>>30, maxRatio)
	}
	r, err := part.Open()
	if err != nil {
		return nil, corrupt(err)
	}
	d := &partDecoder{part: part, unit: io.LimitedReader{R: r, N: maxUnitBytes}, unitDepth: unitDepth}
	d.raw, d.Decoder = xml.NewDecoder(&d.unit), xml.NewTokenDecoder(tokenFunc(d.limitedToken))
	return d, nil
}

type tokenFunc func() (xml.Token, error)

func (f tokenFunc) Token() (xml.Token, error) { return f() }

func (d *partDecoder) limitedToken() (xml.Token, error) {
	token, err := d.raw.RawToken()
	switch token.(type) {
	case xml.StartElement:
		d.depth++
		d.elements++
	case xml.EndElement:
		d.depth--
		if d.depth < d.unitDepth {
			d.unit.N, d.elements = maxUnitBytes, 0
		}
	}
	switch {
	case d.unit.N == 0 || d.elements > maxUnitElements:
		d.exceeded = fmt.Errorf("an element of %s is larger than the limit of %d MiB and %d elements",
			d.part.Name, maxUnitBytes>>20, maxUnitElements)
	case d.depth > maxDepth:
		d.exceeded = fmt.Errorf("%s is nested deeper than the limit of %d levels", d.part.Name, maxDepth)
	default:
		return token, err
	}
	return nil, d.exceeded
}

// nextElement returns the next start tag, at any depth. It returns io.EOF at the end of the part.
func (d *partDecoder) nextElement() (xml.StartElement, error) {
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return xml.StartElement{}, err
		}
		if start, ok := token.(xml.StartElement); ok || err != nil {
			return start, d.describe(err)
		}
	}
}

// readElement reads the rest of the element that has just been opened, and returns its own text. It calls visit, which
// may be nil, at the start of each child, and skips the child unless visit reads it. The large parts are read this way
// because decoding by reflection is slow.
func (d *partDecoder) readElement(visit func(child xml.StartElement) error) (string, error) {
	var text strings.Builder
	for depth := d.depth; d.depth >= depth; {
		token, err := d.Token()
		err = d.describe(err)
		if child, ok := token.(xml.StartElement); ok && visit != nil && d.depth == depth+1 {
			err = visit(child)
		} else if data, ok := token.(xml.CharData); ok && d.depth == depth {
			text.Write(data)
		}
		if err != nil {
			return "", err
		}
	}
	return text.String(), nil
}

func (d *partDecoder) describe(err error) error {
	if err == nil || d.exceeded != nil {
		return d.exceeded
	}
	return corrupt(fmt.Sprint(d.part.Name, ": ", err))
}

// decodePart decodes a small part into the given value. If the part is nil, the value is not modified.
func decodePart(part *zip.File, to any) error {
	if part == nil {
		return nil
	}
	d, err := openPart(part, 0)
	if err != nil {
		return err
	}
	return d.describe(d.Decode(to))
}

// corrupt returns an error for a corrupt workbook. It does not wrap cause, which may be io.EOF and would be
// mistaken for the normal end of the sheet.
func corrupt(cause any) error {
	return fmt.Errorf("the workbook is corrupt: %.200s", fmt.Sprint(cause))
}
