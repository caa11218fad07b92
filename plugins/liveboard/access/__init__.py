from quartet.aliases import former_names

__getattr__ = former_names(__name__)
