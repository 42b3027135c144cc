"""A head or node with libtorrent-rasterbar and settings for a fast local network.

usage: libtorrent.py head|node ADDRESS TORRENT
"""
import sys
import time

import libtorrent as lt

role, address, torrent = sys.argv[1:]
settings = {
    "listen_interfaces": address + ":6881", "alert_mask": 0,
    "enable_dht": False, "enable_lsd": False, "enable_upnp": False, "enable_natpmp": False,
    "enable_outgoing_utp": False, "enable_incoming_utp": False, "mixed_mode_algorithm": 0,
    # Few connections and upload slots: a node can forward a piece only when the piece is complete.
    "connections_limit": 24, "unchoke_slots_limit": 4, "unchoke_interval": 2, "optimistic_unchoke_interval": 4,
    "choking_algorithm": 0, "seed_choking_algorithm": 1,
    "connection_speed": 300, "torrent_connect_boost": 200, "smooth_connects": False, "min_reconnect_time": 1,
    "max_out_request_queue": 16, "request_queue_time": 1, "send_buffer_watermark": 65536,
    "initial_picker_threshold": 1, "whole_pieces_threshold": 1, "strict_end_game_mode": False, "suggest_mode": 0,
    "peer_turnover": 0, "close_redundant_connections": True,
    "piece_timeout": 5, "request_timeout": 5, "peer_timeout": 10, "inactivity_timeout": 20,
    "min_announce_interval": 2, "num_want": 200, "tick_interval": 500,
}
info = lt.torrent_info(torrent)
if role == "node":
    open("ready", "w").close()
    sys.stdin.readline()
session = lt.session(settings)
params = lt.add_torrent_params()
params.ti, params.save_path = info, "."
params.flags &= ~(lt.torrent_flags.auto_managed | lt.torrent_flags.paused)
if role == "head":
    params.flags |= lt.torrent_flags.seed_mode
download = session.add_torrent(params)
polls = 0
while not download.status(0).is_seeding:
    time.sleep(0.1)
    polls += 1
    if polls in (5, 15) or polls % 50 == 0:  # at first, the tracker has few nodes
        download.force_reannounce()
if role == "node":
    open("done", "w").close()
while True:
    time.sleep(10)
