package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree"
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
		return adviseOnDamage(err, c.logOptions)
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
		return mixtureError("it has an earlier format, but " + filepath.Base(segments[0]) + " belongs to a converted directory")
	case len(segments) > 0 && (errors.Is(err, ErrForeign) || errors.Is(err, ErrDamaged)):
		return fmt.Errorf("%w: it was overwritten or truncated, but %s shows that a node has used this directory; "+
			"put the file back%s", ErrDamaged, filepath.Base(segments[0]), fault.OrReset(o.IsReadOnly))
	case errors.Is(err, ErrForeign) && s.hasJournal():
		return adviseOnDamage(fmt.Errorf("%w: its first pages were overwritten", ErrDamaged), o)
	case err != nil || listErr != nil:
		return cmp.Or(adviseOnDamage(err, o), listErr)
	}
	s.metadata = metadata{self: t.Self, incarnation: t.Incarnation, hadIntents: t.HadIntents, runs: t.Runs, before: t.Before}
	s.conversion.Store(&conversion{disk: s, logOptions: o, tree: t, bytes: s.anchor.info.Size})
	if t.Member == nil {
		return nil
	}
	return s.metadata.setMemberState(t.Member)
}

// hasJournal reports whether a release with a tree has used the directory.
func (s *disk) hasJournal() bool {
	_, err := s.fs.Stat(filepath.Join(s.dir(), tree.JournalNames[0]))
	return err == nil
}

// openConverted opens the log of an anchor. Its conversion is unfinished if there is a plan.
func (s *disk) openConverted(o seglog.Options) error {
	c := &conversion{disk: s, logOptions: o, bytes: s.anchor.info.Size}
	plan, err := s.fs.Stat(c.planPath())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	hasPlan := plan.Size > 0 // one that could not be removed is empty
	if hasPlan && !o.IsReadOnly {
		if err := c.nameLog(); err != nil {
			return err
		}
	}
	if hasPlan {
		s.conversion.Store(c)
		o.Prefix = c.currentPrefix()
	}
	if err := s.openLog(o); err != nil || hasPlan || len(s.metadata.conversion) == 0 {
		return err
	}
	if s.log.Loss() != nil && !s.hasJournal() { // the log has lost the state that ended the conversion
		s.metadata.conversion = nil
		return nil
	}
	if o.IsReadOnly {
		s.conversion.Store(c) // a Reader finds that the plan is missing, and keeps the log
		return nil
	}
	return adviseOnDamage(errMissingPlan(c.planPath()), o)
}

// currentPrefix returns the prefix of the log, which is a temporary one before step 4.
func (c *conversion) currentPrefix() string {
	prefix := c.logOptions.Prefix
	if _, err := c.fs.Stat(seglog.FirstSegment(prefix + newLogSuffix)); err != nil {
		return prefix
	}
	if segments, _ := seglog.Segments(c.fs, prefix); len(segments) > 0 { // opening the log reports an error
		return prefix
	}
	return prefix + newLogSuffix
}

// adviseOnDamage adds the next step to the error of a directory that is too damaged to convert.
func adviseOnDamage(err error, o seglog.Options) error {
	if !errors.Is(err, ErrDamaged) || o.IsReadOnly {
		return err
	}
	return fmt.Errorf("%w; a damaged directory is not converted: if a majority of the members is intact, %s; "+
		"otherwise keep it, and save its keys with \"%s backup --from-dir\"", err, fault.ResetAdvice, progname.Name)
}
