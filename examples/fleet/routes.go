package main

import (
	"fmt"
	"net/http"

	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
)

func routes(n node.Node, store *paxoskv.Store) http.Handler {
	mux := http.NewServeMux()
	registry := store.Bucket("devices").Text()
	mux.HandleFunc("GET /devices/{id}", func(w http.ResponseWriter, r *http.Request) {
		found, err := paxoskv.As[registration](registry.Get(r.Context(), r.PathValue("id")))
		respond(w, found.Pid.Node, err)
	})
	mux.HandleFunc("GET /devices/{id}/firmwares", func(w http.ResponseWriter, r *http.Request) {
		list, err := firmwares(r.Context(), store, r.PathValue("id"), nil)
		respond(w, list, err)
	})
	// This route stands for the connection of a device.
	mux.HandleFunc("POST /devices/{id}", func(w http.ResponseWriter, r *http.Request) {
		respond(w, "connected", connect(n, r.PathValue("id"), r.FormValue("firmware")))
	})
	mux.Handle("/store/", http.StripPrefix("/store", store.Handler()))
	return mux
}

// connect starts the process of a device on this node.
func connect(n node.Node, id, firmware string) error {
	parent := n.ProcessByName("connections")
	if parent == nil {
		return paxoskv.ErrClosed
	}
	_, err := new(connections).StartChild(parent, "device", id, firmware)
	return err
}

func respond(w http.ResponseWriter, result any, err error) {
	if err != nil {
		http.Error(w, err.Error(), paxoskv.HTTPStatus(err))
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintln(w, result)
}
