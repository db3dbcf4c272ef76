// The rows of a large result, which the node sends in parts: lines that are JSON arrays of rows.
//
// The driver reads all parts before Query returns, so the program's loop may be slow, write, commit
// or outlive the node. They wait in memory, and beyond spoolMemoryBytes in a temporary file.

package lockstep

import (
	"bufio"
	"bytes"
	"fmt"
	"hash/maphash"
	"io"
	"os"
)

const spoolMemoryBytes = 4 << 20

type spool struct {
	file     *os.File // Has the lines before those in `memory`.
	isLinked bool     // The system could not remove the file while it was open.
	memory   []byte
	digest   maphash.Hash // Of the rows, wherever the parts were cut.

	lines *bufio.Reader
	line  []byte
}

// drainParts reads a whole body, and returns its parts and its last line. An error of the
// temporary file is an *Error.
func drainParts(body io.Reader) (_ *spool, last []byte, err error) {
	s := new(spool)
	s.digest.SetSeed(digestSeed)
	defer func() {
		if err != nil {
			s.close()
		}
	}()
	for lines := bufio.NewReaderSize(body, keptBufferBytes); ; {
		line, err := appendLine(last[:0], lines)
		if last = line; len(line) > 0 && line[0] == '{' && (err == nil || err == io.EOF) {
			_, err = io.Copy(io.Discard, lines)
			return s, last, err
		}
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		if err == nil {
			err = s.add(line)
		}
		if err != nil {
			return nil, nil, err
		}
	}
}

func appendLine(line []byte, from *bufio.Reader) ([]byte, error) {
	for len(line) <= responseBytesMax {
		piece, err := from.ReadSlice('\n')
		if line = append(line, piece...); err != bufio.ErrBufferFull {
			return line, err
		}
	}
	return nil, fmt.Errorf("a line of the response exceeds %d bytes", responseBytesMax)
}

func (s *spool) add(line []byte) error {
	if !bytes.HasPrefix(line, []byte("[")) || !bytes.HasSuffix(line, []byte("]\n")) {
		return fmt.Errorf("a part of the result is not an array of rows: %.60q", line)
	}
	hashRows(&s.digest, line[:len(line)-1])
	if s.memory = append(s.memory, line...); len(s.memory) < spoolMemoryBytes {
		return nil
	}
	var err error
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "lockstep-rows-"); err != nil {
			return spoolFailure(err)
		}
		s.isLinked = os.Remove(s.file.Name()) != nil
	}
	if _, err = s.file.Write(s.memory); err != nil {
		return spoolFailure(err)
	}
	s.memory = s.memory[:0]
	return nil
}

func spoolFailure(err error) *Error {
	return newError("SQLITE_IOERR", "cannot keep a large result in the temporary directory %s: %v; "+
		"free space there, set TMPDIR to another directory, or select fewer rows", os.TempDir(), err)
}

// next returns the next part, which is valid until the next call, or else io.EOF.
func (s *spool) next() (_ []byte, err error) {
	if s.lines == nil {
		var all io.Reader = bytes.NewReader(s.memory)
		if s.file != nil {
			all = io.MultiReader(io.NewSectionReader(s.file, 0, 1<<62), all)
		}
		s.lines = bufio.NewReaderSize(all, keptBufferBytes)
	}
	if s.line, err = appendLine(s.line[:0], s.lines); err != nil && err != io.EOF {
		return nil, spoolFailure(err)
	}
	return s.line, err
}

// close may be called on nil.
func (s *spool) close() {
	if s == nil || s.file == nil {
		return
	}
	if s.file.Close(); s.isLinked {
		os.Remove(s.file.Name())
	}
	s.file = nil
}
