package driver

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/node/disk"
)

// conversionLogInterval is the time between two log lines with the progress of a conversion.
const conversionLogInterval = 3 * time.Second

// StartActivity describes what a starting node does with its storage, which may be nil. It does not
// block.
func StartActivity(s disk.Store) string {
	if converter, ok := unwrap(s).(disk.Converter); ok {
		if percent, isDue := converter.ConversionProgress(); isDue {
			return fmt.Sprintf("converting its data directory (%d %% done)", percent)
		}
	}
	return "loading its data"
}

// StartActivity is the function of that name for the storage of the driver.
func (d *Driver) StartActivity() string {
	if s := d.loading.Load(); s != nil {
		return StartActivity(*s)
	}
	return StartActivity(nil)
}

// convert converts a data directory of an earlier format, and logs the progress.
func (d *Driver) convert(s disk.Store) error {
	converter, ok := unwrap(s).(disk.Converter)
	if !ok {
		return nil
	}
	if _, isDue := converter.ConversionProgress(); !isDue {
		return nil
	}
	began := time.Now()
	d.Logger().Info("converting the data directory to format 7, which earlier releases cannot open")
	converting, cancel := context.WithCancel(context.Background())
	var logger sync.WaitGroup
	logger.Go(func() {
		for sleep.For(converting, conversionLogInterval) {
			if percent, isDue := converter.ConversionProgress(); isDue {
				d.Logger().Info("still converting the data directory", "percent", percent)
			}
		}
	})
	err := converter.Convert()
	cancel()
	logger.Wait()
	if err == nil {
		d.Logger().Info("converted the data directory", "took", time.Since(began).Round(time.Millisecond))
	}
	return err
}
