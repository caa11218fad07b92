"""Several processes that are one host: `[server] workers`.

manager          the process that was started: binds the sockets, runs the embedded servers, handles signals
pool             keeps the workers up, chooses their leader, replaces them one by one
process          the manager's handle on one worker
link             a worker's channel to its manager
membership       connects a worker's application to that channel
placement        which plugins run in every worker, and which in the leader only
remote_plugins   the routes of plugins that another worker runs
relay            passes requests, event streams and WebSockets to another worker
frames           the messages between the processes, over unix sockets
whole_host       collects readiness, metrics and the overview from all workers
merging          merges the workers' documents into one
cores            how many workers "auto" means
"""
