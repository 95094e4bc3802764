package xlsx

import (
	"archive/zip"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
)

// A workbook is a ZIP archive of XML files, which are called parts. These are their names, in lower case.
const (
	workbookPart  = "xl/workbook.xml"
	relationsPart = "xl/_rels/workbook.xml.rels"
	stylesPart    = "xl/styles.xml"
	stringsPart   = "xl/sharedstrings.xml"
	// streamedSheets begins the names of the sheets that the library does not read into memory.
	streamedSheets = "xl/worksheets/sheet"
)

// The limits of the archive. docs/reference/limits.md states them.
const (
	// maxDirectory bounds the list of the archive's files, which is held in memory.
	maxDirectory = 4 << 20
	// maxPart bounds a sheet and the shared strings, which are unpacked into temporary files.
	maxPart = 4 << 30
	// maxRatio is how much a large part may be compressed. Sheets reach 10 to 50, and a run of one byte 1,000.
	maxRatio = 200
)

var errNoWorkbook = errors.New("the file is a ZIP archive but no .xlsx workbook; unpack it, or save the sheet as .xlsx or CSV")

// archive has the parts of a workbook by their names in lower case.
type archive map[string]*zip.File

// copyChecked writes a workbook with only what is needed to read one sheet, and returns the exact name of that sheet.
func copyChecked(file *io.SectionReader, name, to string, found *findings) (string, error) {
	parts, err := openArchive(file)
	if err != nil {
		return "", err
	}
	if parts[workbookPart] == nil || parts[relationsPart] == nil {
		return "", errNoWorkbook
	}
	needed := []string{workbookPart, relationsPart, stylesPart, "[content_types].xml", "_rels/.rels"}
	for _, part := range needed {
		if err := checkSmallPart(parts[part]); err != nil {
			return "", err
		}
	}
	name, sheetPart, err := parts.chooseSheet(name, found)
	if err != nil {
		return "", err
	}
	if !strings.HasPrefix(sheetPart, streamedSheets) {
		if err := checkSmallPart(parts[sheetPart]); err != nil {
			return "", err
		}
	}
	if err := checkSheet(parts[sheetPart], parts[stringsPart], found); err != nil {
		return "", err
	}
	return name, parts.copyTo(to, append(needed, stringsPart, sheetPart))
}

func openArchive(file *io.SectionReader) (archive, error) {
	limited := &limitedReaderAt{file: file, left: maxDirectory}
	z, err := zip.NewReader(limited, file.Size())
	switch {
	case errors.Is(err, errDirectorySize):
		return nil, err
	case err != nil && !errors.Is(err, zip.ErrInsecurePath): // no name in it becomes that of a file
		return nil, errors.New("the ZIP archive or workbook is corrupt or was cut off")
	}
	limited.left = -1
	parts := archive{}
	for _, f := range z.File {
		parts[strings.ToLower(strings.ReplaceAll(f.Name, `\`, "/"))] = f
	}
	return parts, nil
}

var errDirectorySize = fmt.Errorf("the list of the files in the ZIP archive is larger than the limit of %d MiB", maxDirectory>>20)

// limitedReaderAt fails once a number of bytes has been read.
type limitedReaderAt struct {
	file io.ReaderAt
	left int // negative = no limit
}

func (r *limitedReaderAt) ReadAt(p []byte, offset int64) (int, error) {
	if r.left >= 0 {
		if len(p) > r.left {
			return 0, errDirectorySize
		}
		r.left -= len(p)
	}
	return r.file.ReadAt(p, offset)
}

type listedSheet struct {
	Name     string `xml:"name,attr"`
	State    string `xml:"state,attr"`
	Relation string `xml:"id,attr"`
}

// chooseSheet returns the exact name and the part of a sheet.
func (a archive) chooseSheet(name string, found *findings) (exact, part string, err error) {
	var workbook struct {
		Sheets []listedSheet `xml:"sheets>sheet"`
	}
	var relations struct {
		All []struct {
			ID     string `xml:"Id,attr"`
			Type   string `xml:"Type,attr"`
			Target string `xml:"Target,attr"`
		} `xml:"Relationship"`
	}
	if err := errors.Join(decodePart(a[workbookPart], &workbook), decodePart(a[relationsPart], &relations)); err != nil {
		return "", "", corrupt(err)
	}
	parts := map[string]string{}
	for _, r := range relations.All {
		if target := strings.ToLower(strings.ReplaceAll(r.Target, `\`, "/")); path.Base(r.Type) == "worksheet" {
			if parts[r.ID] = path.Join("xl", target); path.IsAbs(target) {
				parts[r.ID] = path.Clean(target)[1:]
			}
		}
	}
	sheets := slices.DeleteFunc(workbook.Sheets, func(s listedSheet) bool { return parts[s.Relation] == "" }) // charts
	i := slices.IndexFunc(sheets, func(s listedSheet) bool {
		return strings.EqualFold(s.Name, name) || name == "" && (s.State == "" || s.State == "visible")
	})
	switch {
	case i < 0:
		return "", "", fmt.Errorf("the workbook has no visible sheet %q; --sheet takes one of %s", name, sheetNames(sheets))
	case a[parts[sheets[i].Relation]] == nil:
		return "", "", corrupt("the sheet " + sheets[i].Name + " is missing")
	case name == "" && len(sheets) > 1:
		found.note(fmt.Sprintf("only the sheet %q is imported; --sheet takes one of %s", sheets[i].Name, sheetNames(sheets)))
	}
	return sheets[i].Name, parts[sheets[i].Relation], nil
}

func sheetNames(sheets []listedSheet) string {
	const shown = 20
	var names []string
	for _, s := range sheets[:min(len(sheets), shown)] {
		names = append(names, fmt.Sprintf("%.40q", s.Name))
	}
	return strings.Join(names, ", ")
}

func decodePart(part *zip.File, to any) error {
	r, err := part.Open()
	if err != nil {
		return err
	}
	defer r.Close()
	return xml.NewDecoder(r).Decode(to)
}

// copyTo writes an archive with those of the named parts that exist. They are not compressed again.
func (a archive) copyTo(path string, names []string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	z := zip.NewWriter(file)
	for _, name := range names {
		if a[name] != nil && err == nil {
			err = z.Copy(a[name])
		}
	}
	return errors.Join(err, z.Close(), file.Close())
}
