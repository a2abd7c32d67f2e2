package main

import (
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/entity"
)

// history has the firmwares with which a device has connected.
type history struct{ Firmwares []string }

var (
	histories = &entity.Type[history]{Kind: entity.Kind{Name: "histories", Idle: time.Minute}}
	report    = entity.Handle(histories, "report", (*history).report)
	firmwares = entity.HandleRead(histories, "firmwares", (*history).firmwares)
)

// report is idempotent, because each new scheduler reports all devices again.
func (h *history) report(_ *entity.Context, firmware string) (any, error) {
	if !slices.Contains(h.Firmwares, firmware) {
		h.Firmwares = append(h.Firmwares, firmware)
	}
	return nil, nil
}

func (h *history) firmwares(*entity.Context, any) ([]string, error) { return h.Firmwares, nil }
