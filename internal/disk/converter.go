package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/paxoskv/paxoskv/internal/disk/fault"
	"github.com/paxoskv/paxoskv/internal/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/disk/tree"
)

// A Converter is a Store whose directory may have an earlier format.
type Converter interface {
	// ConversionProgress reports whether the directory still has to be converted, and how much of
	// that is done. It may be called concurrently with any method.
	ConversionProgress() (percent int, isDue bool)
	// Convert converts the directory if that is due. Otherwise Load does. After an error, a crash
	// or InterruptLoad, the next start resumes the conversion.
	Convert() error
}

// ConversionProgress implements Converter.
func (s *disk) ConversionProgress() (percent int, isDue bool) {
	if c := s.conversion.Load(); c != nil {
		return int(c.percent.Load()), true
	}
	return 0, false
}

// Convert implements Converter.
func (s *disk) Convert() error {
	if err := s.checkUsable(); err != nil {
		return err
	}
	return s.fail(s.convert())
}

func (s *disk) convert() (err error) {
	c := s.conversion.Load()
	if c == nil {
		return nil
	}
	if err := c.run(); err != nil {
		return err
	}
	s.anchor.info, err = s.anchor.file.Stat()
	if err == nil {
		s.conversion.Store(nil)
	}
	return err
}

// unconverted returns the tree of a directory that any release can still open, or nil.
func (s *disk) unconverted() *tree.Tree {
	if c := s.conversion.Load(); c != nil {
		return c.tree
	}
	return nil
}

// openTree reads the metadata of a directory that has a tree instead of an anchor.
func (s *disk) openTree(o seglog.Options) error {
	t, err := tree.Open(s.fs, s.anchor.file, s.dir())
	segments, listErr := seglog.Segments(s.fs, o.Prefix)
	switch {
	case len(segments) > 0 && (err == nil || errors.As(err, new(tree.MissingJournal))):
		return fmt.Errorf("%w: it has an earlier format, but %s belongs to a converted directory, so two copies were mixed; "+
			"put one copy into an empty directory%s", ErrDamaged, filepath.Base(segments[0]), fault.OrReset(o.IsReadOnly))
	case len(segments) > 0 && (errors.Is(err, ErrForeign) || errors.Is(err, ErrDamaged)):
		return fmt.Errorf("%w: it was overwritten or truncated, but %s shows that a node has used this directory; "+
			"put the file back%s", ErrDamaged, filepath.Base(segments[0]), fault.OrReset(o.IsReadOnly))
	case err != nil || listErr != nil:
		return cmp.Or(adviseOnJournal(err, o), listErr)
	}
	s.metadata = metadata{self: t.Self, incarnation: t.Incarnation, hadIntents: t.HadIntents, runs: t.Runs, before: t.Before}
	s.conversion.Store(&conversion{disk: s, logOptions: o, tree: t, bytes: s.anchor.info.Size})
	if t.Member == nil {
		return nil
	}
	return s.metadata.setMemberState(t.Member)
}

// openConverted opens the log of an anchor. Its conversion is unfinished if there is a plan.
func (s *disk) openConverted(o seglog.Options) error {
	c := &conversion{disk: s, logOptions: o, bytes: s.anchor.info.Size}
	plan, err := s.fs.Stat(c.planPath())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	hasPlan := plan.Size > 0 // one that could not be removed is empty
	if hasPlan && o.IsReadOnly {
		return fmt.Errorf("its conversion to format %d is unfinished; start a node on the directory, which needs no quorum, "+
			"and stop it when it logs that it has converted the directory", format)
	}
	if hasPlan {
		if err := c.nameLog(); err != nil {
			return err
		}
		s.conversion.Store(c)
	}
	if err := s.openLog(o); err != nil || hasPlan || len(s.metadata.conversion) == 0 {
		return err
	}
	return fmt.Errorf("%w: its conversion is unfinished, but %s is missing; put that file back%s",
		ErrDamaged, filepath.Base(c.planPath()), fault.OrReset(o.IsReadOnly))
}

// adviseOnJournal adds the second remedy to the error of a missing journal.
func adviseOnJournal(err error, o seglog.Options) error {
	if errors.As(err, new(tree.MissingJournal)) {
		return fmt.Errorf("%w%s", err, fault.OrReset(o.IsReadOnly))
	}
	return err
}
